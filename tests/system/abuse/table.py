"""The table of cases. Each has a name, a description, the counters that have to grow, and the
attack."""

from types import SimpleNamespace

CASES = []
PLACES = ("small", "alone", "director")


def case(shows, name=None, on="small", never=(), light=False, lasts=False, **counters):
    """Registers an attack: async def attack(a), which runs while a.on(). on: the place that is
    attacked (places.py). counters: group_name=minimum growth, where the first _ stands for a dot; a
    value below 1 is a share of the datagrams or calls sent (a.sent). never: counters that may not
    grow, written in the same way. light: the attack does not fill the node's core. lasts: the node still works
    on the attack's input afterwards, so what it holds is not checked."""

    def register(attack):
        wanted = {key.replace("_", ".", 1): least for key, least in counters.items()}
        CASES.append(SimpleNamespace(name=name or attack.__name__, shows=shows, on=on, counters=wanted, attack=attack, light=light, lasts=lasts,
                                     never=[key.replace("_", ".", 1) for key in never]))  # fmt: skip
        return attack

    return register
