// Draws a bar chart of one keyspace's writes per second. Grey marks periods without data, and red marks write outages.
import { CHART_MS, seen } from "./cluster-history.js";
import { element } from "./elements.js";

const HEIGHT = 100;

function shape(tag, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

// Rounds up to 1, 2 or 5 times a power of ten, so that the scale seldom changes.
function scaleFor(peak) {
  const power = 10 ** Math.floor(Math.log10(Math.max(peak, 10)));
  return [1, 2, 5, 10].map((factor) => factor * power).find((top) => top >= peak);
}

export function chart(name) {
  const intervals = seen.intervals.get(name) ?? [];
  const peak = Math.max(0, ...intervals.map(({ rate }) => rate ?? 0));
  const top = scaleFor(peak);
  const bar = ({ from, to }, height) => `M${from - seen.at},${HEIGHT}v${-height}h${to - from}v${height}z`;
  const bars = (className, list, height) => shape("path", { class: className, d: list.map((one) => bar(one, height(one))).join("") });
  const measured = intervals.filter(({ rate }) => rate !== null);
  const label = `Writes to ${name} in the last two minutes: at most ${Math.round(peak)} a second`;
  const picture = shape("svg", { viewBox: `${-CHART_MS} 0 ${CHART_MS} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": label },
    bars("measured", measured, () => HEIGHT),
    bars("failing", intervals.filter(({ isFailing }) => isFailing), () => HEIGHT),
    bars("rate", measured, ({ rate }) => (HEIGHT * rate) / top));
  const latest = measured.find(({ to }) => to === seen.at);
  const ends = (...parts) => element("div", { className: "ends" }, ...parts);
  return element("div", { className: "chart" },
    ends(element("small", {}, `0 to ${top}`), element("strong", {}, latest ? `${Math.round(latest.rate)}/s` : "not known")),
    picture,
    ends(element("small", {}, "2 min ago"), element("small", {}, "now")));
}
