"""Tables of results as Markdown, and the comparisons in them that rpcnet loses."""
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from figures import Figure, markdown, spread
from stored import PER_BUSY, Quantity, Table

MADE_BY = "<!-- Made from bench/results by bench/results/table --write. Do not edit. -->"
COLUMNS_MOST = 5  # quantities side by side


def link(title: str, text: str = "") -> str:
    """A link to a heading of the same page."""
    anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
    return f"[{text or title}](#{anchor})"


def listed(words: Sequence[str]) -> str:
    return " and ".join(filter(None, [", ".join(words[:-1]), words[-1]]))


def servers_across(table: Table) -> Iterator[str]:
    columns, rows = {**table.ours, **table.peers}, []
    for q in table.quantities:
        name = f"**{q.name}**"
        for case, ways in table.cases.items():
            # A peer does not poll, so its busy time would only repeat its CPU time.
            shown = [who for who in columns if q.key in ways.get(who, {}) and not (q is PER_BUSY and who in table.peers)]
            if shown:
                rows.append([name, case, *(spread(ways[who][q.key], q.show) if who in shown else "-" for who in columns)])
                name = ""
    if rows:
        yield markdown(["", table.case_title, *columns.values()], rows)


def quantities_across(table: Table) -> Iterator[str]:
    names = {**table.ours, **table.peers}
    found = [(case if who == "node" else f"{case}, {name}", ways[who]) for case, ways in table.cases.items() for who, name in names.items() if who in ways]
    for first in range(0, len(table.quantities) if found else 0, COLUMNS_MOST):
        some = table.quantities[first:first + COLUMNS_MOST]
        yield markdown([table.case_title, *(q.name for q in some)],
                       [[title, *(spread(figures[q.key], q.show) if q.key in figures else "-" for q in some)] for title, figures in found])


def section(table: Table) -> str:
    """A table without results keeps its heading, because other pages link to it."""
    text = f"{table.method} Command: `{table.command}`.".lstrip()
    body = "\n\n".join((quantities_across if table.across else servers_across)(table)) or "Not measured: the stored results have no figure for this table."
    return f"### {table.title}\n\n{text}\n\n{body}\n"


class Loss(NamedTuple):
    case: str
    quantity: Quantity
    ours: str  # the key of our column
    leads: dict[str, Figure]  # by the title of each peer that is ahead


def losses(table: Table) -> Iterator[Loss]:
    """Each figure in which the median of a peer is better than ours."""
    for case, ways in table.cases.items():
        for q in (q for q in table.quantities if q.compared):
            found = {who: Figure(**figures[q.key]) for who, figures in ways.items() if q.key in figures}
            for ours in (who for who in table.ours if who in found):
                leads = {name: found[peer] / found[ours] if q.more_is_better else found[ours] / found[peer] for peer, name in table.peers.items() if peer in found}
                if ahead := {name: lead for name, lead in leads.items() if round(lead.median, 2) > 1}:
                    yield Loss(case, q, ours, ahead)


def factor(lead: Figure) -> str:
    return f"{lead.median:.2f}x{'' if lead.min > 1 else ' (~)'}"


def loss_table(tables: Sequence[Table]) -> str:
    rows = [[link(table.title) + (f" ({table.ours[loss.ours]})" if len(table.ours) > 1 else ""), f"{table.case_title}: {loss.case}", loss.quantity.name,
             "; ".join(f"{name} {factor(lead)}" for name, lead in loss.leads.items())] for table in tables for loss in losses(table)]
    return ("These rows are computed from the tables below. They are the comparisons of throughput, median latency, p99 under open load or loss, time, memory and traffic "
            "that rpcnet loses. The factor is the peer's lead, by medians. `(~)` marks a lead within the spread of the rounds.\n\n"
            + (markdown(["benchmark", "case", "figure", "who leads, and by how much"], rows) if rows else "There are none."))
