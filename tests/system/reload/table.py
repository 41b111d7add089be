"""The table of probes: how each key is changed, and how its effect is seen."""

from types import SimpleNamespace

PROBES = {}
NEVER = "300s"  # an old value of a time limit: far longer than a probe waits


def probe(key, value, needs=(), also=(), alone=False, slow=False):
    """Registers an async function of a scene.Look. It returns whether the node behaves as it should
    with the new value.

    value: the new value. In texts, the names of Look.fill stand for paths and addresses.
    needs: key -> value, set before the change. The key itself may be there, with its old value.
    also: keys that have to change together with this one.
    alone: the probe gets a new node, not the director. It may leave that node in any state.
    slow: the probe takes seconds, and runs only with --long.

    A busy machine must not change the answer. So choose the direction of the change in which the
    new value makes something happen, and wait for that with Look.soon."""

    def register(run):
        PROBES[key] = SimpleNamespace(run=run, value=value, needs=dict(needs), also=dict(also), alone=alone, slow=slow)
        return run

    return register
