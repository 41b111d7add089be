"""The cluster of the tests that run other projects' servers behind rpcnet."""

from fleet import Fleet


class TwoWorkers(Fleet):
    """A director and two workers, with two lcores each and the product's limits. This process moves to the place of two gateways,
    the `ways`: one calls the first worker `direct`, and the other the `director`. gateway: options of both, as Gateway takes them."""

    def __init__(self, world, gateway=None, **sections):
        super().__init__(world, limits=None, lcores={"count": 2}, **sections)
        self.add_director()
        for _ in range(2):
            self.add_worker()
        self.place = world.place().move_in()
        self.ways = {way: self.add_gateway(place=self.place, servers=[node], name=f"gateway-{way}", **gateway or {})
                     for way, node in (("direct", self.workers[0]), ("director", self.director))}
        self.start()
