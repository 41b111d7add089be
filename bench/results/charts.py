"""Plots as SVG inside a page. Each series has a CSS class, and the page gives that class its
colour."""
import math
from html import escape

WIDTH, HEIGHT = 480, 300
LEFT, RIGHT, TOP, BOTTOM = 66, 28, 12, 48
LABEL = 50  # room for a label of the x axis


def short(x, units=(" M", " k", "")):
    """An axis label: 2, 50 k, 1 M."""
    for unit, size in zip(units, (1e6, 1e3)):
        if x >= size:
            return f"{x / size:g}{unit}"
    return f"{x:g}{units[-1]}"


def short_time(us):
    return short(us, (" s", " ms", " us"))


def steps(low, high):
    """1, 2 and 5 times powers of ten, from the last one at or below `low` to the first one at or
    above `high`."""
    all_steps = [m * 10.0**e for e in range(math.floor(math.log10(low)), math.ceil(math.log10(high)) + 1) for m in (1, 2, 5)]
    first = max(s for s in all_steps if s <= low * 1.0001)
    last = min((s for s in all_steps if s >= high * 0.9999), default=all_steps[-1])
    return [s for s in all_steps if first <= s <= last]


class Axis:
    """A logarithmic scale from `start` to `start + length` pixels, or a linear one from 0."""

    def __init__(self, values, start, length, linear=False):
        self.start, self.length, self.linear = start, length, linear
        if linear:
            step = next(s for s in steps(max(values) / 10, max(values)) if max(values) / s <= 5)
            self.ticks = [step * i for i in range(math.ceil(max(values) / step - 0.0001) + 1)]
        else:
            room = 1.5 if min(values) == max(values) else 1
            self.ticks = steps(min(values) / room, max(values) * room)
        self.low, self.high = self.ticks[0], self.ticks[-1]
        if not linear and len(self.ticks) > 8:  # only powers of ten have a label
            self.ticks = [t for t in self.ticks if abs(math.log10(t) - round(math.log10(t))) < 0.001]

    @classmethod
    def of_points(cls, values, start, length, linear):
        """An axis with labels at the points themselves, where there is room."""
        axis = cls(values, start, length, linear)
        axis.low, axis.high, axis.ticks = (axis.low if linear else min(values)), max(values), []
        for value in sorted(values):
            if not axis.ticks or axis.at(value) - axis.at(axis.ticks[-1]) >= LABEL:
                axis.ticks.append(value)
        return axis

    def at(self, value):
        scale = (lambda x: x) if self.linear else math.log
        low, high = scale(self.low), scale(self.high)
        return self.start + self.length * (scale(value) - low) / (high - low or 1)


def lines(title, x_title, series, x_text=short, y_text=short, how=str, linear=False, linear_y=False):
    """A plot. series: [(class of the colour, name, is dashed, [(x, Figure)])]. A vertical line at
    each point shows the spread. how: formats a value for the point's title. linear: both axes
    are linear; linear_y: only the y axis is."""
    points = [(x, f) for _, _, _, all_points in series for x, f in all_points]
    x_axis = Axis.of_points({x for x, _ in points}, LEFT, WIDTH - LEFT - RIGHT, linear)
    y_axis = Axis([v for _, f in points for v in (f.min, f.max)], HEIGHT - BOTTOM, TOP + BOTTOM - HEIGHT, linear or linear_y)
    out = [f'<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{escape(title)}">']
    for t in y_axis.ticks:
        y = y_axis.at(t)
        out.append(f'<path class="grid" d="M{LEFT} {y:.1f}H{WIDTH - RIGHT}"/><text x="{LEFT - 8}" y="{y + 5:.1f}" text-anchor="end">{y_text(t)}</text>')
    for t in x_axis.ticks:
        x = x_axis.at(t)
        out.append(f'<path class="grid" d="M{x:.1f} {TOP}V{HEIGHT - BOTTOM}"/><text x="{x:.1f}" y="{HEIGHT - BOTTOM + 19}" text-anchor="middle">{x_text(t)}</text>')
    out.append(f'<text x="{(LEFT + WIDTH - RIGHT) / 2:.0f}" y="{HEIGHT - 6}" text-anchor="middle">{escape(x_title)}</text>')
    for colour, name, dashed, all_points in series:
        places = [(x_axis.at(x), y_axis.at(f.median), x, f) for x, f in all_points]
        path = "L".join(f"{x:.1f} {y:.1f}" for x, y, _, _ in places)
        out.append(f'<g class="{colour}{" dashed" if dashed else ""}"><path class="line" d="M{path}"/>')
        for at, y, x, f in places:
            out.append(f'<path class="spread" d="M{at:.1f} {y_axis.at(f.min):.1f}V{y_axis.at(f.max):.1f}"/>'
                       f'<circle cx="{at:.1f}" cy="{y:.1f}" r="4"><title>{escape(name)}, {x_text(x)}: {how(f)}</title></circle>')
        out.append("</g>")
    return "".join(out) + "</svg>"
