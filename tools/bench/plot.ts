/**
 * Renders charts with error bars as SVG. A chart has its own background for light and dark themes, and
 * needs no scripts or fonts.
 */
import { whole } from './page.js';
import { type Point, type Series, type Spread, figureOf } from './results.js';

export interface Chart {
  readonly title: string;
  readonly unit: string;
  readonly xTitle: string;
  /** Up to three. A line is labeled with its system, unless it has a name. */
  readonly lines: readonly (Series & { readonly name?: string })[];
}

type Line = { name: string; values: (Spread | null)[] };
type Scale = (value: number) => number;

const WIDTH = 416;
const HEIGHT = 270;
/** The area between the axes. */
const BOX = { left: 44, right: 316, top: 52, bottom: 218 };
const DOTS = { width: 720, left: 236, right: 686, top: 74, rowHeight: 26 };
const TICKS = 4;
/** Minimum vertical distance between line labels. */
const LABEL_GAP = 15;

const STYLE = `
    svg { color-scheme: light dark; }
    text { font: 12px system-ui, sans-serif; fill: #59636e; }
    .ground { fill: #ffffff; stroke: #d1d9e0; }
    .title { font-size: 14px; font-weight: 600; fill: #1f2328; }
    .grid { stroke: #d1d9e0; }
    .line { fill: none; stroke-width: 2; }
    .a { stroke: #0969da; } text.a, circle.a { fill: #0969da; stroke: none; }
    .b { stroke: #bc4c00; } text.b, circle.b { fill: #bc4c00; stroke: none; }
    .c { stroke: #1a7f37; } text.c, circle.c { fill: #1a7f37; stroke: none; }
    @media (prefers-color-scheme: dark) {
      text { fill: #9198a1; }
      .ground { fill: #0d1117; stroke: #3d444d; }
      .title { fill: #f0f6fc; }
      .grid { stroke: #3d444d; }
      .a { stroke: #58a6ff; } text.a, circle.a { fill: #58a6ff; }
      .b { stroke: #f0883e; } text.b, circle.b { fill: #f0883e; }
      .c { stroke: #3fb950; } text.c, circle.c { fill: #3fb950; }
    }`;
const CLASSES = ['a', 'b', 'c'];

/** The points are evenly spaced. A line that was not measured is omitted. */
export function plot({ title, unit, xTitle, ...chart }: Chart, points: readonly Point[]): string {
  const xs = points.map((point) => whole(point.x!));
  const lines = chart.lines.flatMap(({ system, figure, name = system }): Line[] => {
    const values = points.map((point) => figureOf(point, system, figure));
    return values.some((value) => value !== null) ? [{ name, values }] : [];
  });
  const most = Math.max(...lines.flatMap(({ values }) => values.map((value) => value?.max ?? 0)));
  const step = stepOf(most / TICKS);
  const top = step * Math.max(1, Math.ceil(most / step));
  const x: Scale = (i) => round(BOX.left + ((i + 0.5) * (BOX.right - BOX.left)) / xs.length);
  const y: Scale = (value) => round(BOX.bottom - (value * (BOX.bottom - BOX.top)) / top);
  const right = x(xs.length - 1);
  const grid = Array.from({ length: Math.round(top / step) + 1 }, (_, i) => i * step);
  const names = apart(
    lines.map(({ values }) => y(values.findLast((value) => value !== null)!.median)),
  );
  return svg(title, unit, WIDTH, HEIGHT, [
    ...grid.flatMap((value) => [
      `  <path class="grid" d="M${BOX.left} ${y(value)}H${right + 6}"/>`,
      `  <text x="${BOX.left - 6}" y="${y(value) + 4}" text-anchor="end">${numberText(value)}</text>`,
    ]),
    ...xs.map((text, i) => {
      return `  <text x="${x(i)}" y="${BOX.bottom + 17}" text-anchor="middle">${escape(text)}</text>`;
    }),
    `  <text x="${(BOX.left + BOX.right) / 2}" y="${BOX.bottom + 37}" text-anchor="middle">` +
      `${escape(xTitle)}</text>`,
    ...lines.flatMap((line, at) => lineOf(line, CLASSES[at]!, x, y, names[at]!)),
  ]);
}

/** Draws one row of dots for each label, on a logarithmic axis from 1. `names` label up to three values. */
export function dotPlot(
  title: string,
  unit: string,
  names: readonly string[],
  rows: readonly { label: string; values: readonly (Spread | null)[] }[],
): string {
  const { width, left, right, top, rowHeight } = DOTS;
  const most = Math.max(10, ...rows.flatMap(({ values }) => values.map((one) => one?.max ?? 0)));
  const decades = Math.ceil(Math.log10(most));
  const x: Scale = (value) => round(left + (Math.log10(value) * (right - left)) / decades);
  const bottom = top + rows.length * rowHeight;
  const ticks = Array.from({ length: decades + 1 }, (_, i) => 10 ** i);
  return svg(title, unit, width, bottom + 30, [
    ...names.flatMap((name, i) => [
      `  <circle class="${CLASSES[i]}" cx="${left + 110 * i}" cy="${top - 14}" r="4"/>`,
      `  <text x="${left + 110 * i + 9}" y="${top - 10}">${escape(name)}</text>`,
    ]),
    ...ticks.flatMap((tick) => [
      `  <path class="grid" d="M${x(tick)} ${top}V${bottom}"/>`,
      `  <text x="${x(tick)}" y="${bottom + 17}" text-anchor="middle">${whole(tick)}</text>`,
    ]),
    ...rows.flatMap(({ label, values }, at) => {
      const middle = top + (at + 0.5) * rowHeight;
      const dots = values.flatMap((value, i) => {
        if (value === null) return [];
        // Equal values must not hide each other.
        const y = middle + [-4, 4, 0][i]!;
        return [
          `  <path class="${CLASSES[i]}" d="M${x(value.min)} ${y}H${x(value.max)}"/>`,
          `  <circle class="${CLASSES[i]}" cx="${x(value.median)}" cy="${y}" r="4"/>`,
        ];
      });
      return [
        `  <path class="grid" d="M14 ${middle + rowHeight / 2}H${right}"/>`,
        `  <text x="14" y="${middle + 4}">${escape(label)}</text>`,
        ...dots,
      ];
    }),
  ]);
}

function svg(title: string, unit: string, width: number, height: number, body: string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" ` +
      `height="${height}" role="img" aria-label="${escape(`${title}: ${unit}`)}">`,
    `  <style>${STYLE}\n  </style>`,
    `  <rect class="ground" x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="6"/>`,
    `  <text class="title" x="14" y="22">${escape(title)}</text>`,
    `  <text x="14" y="39">${escape(unit)}</text>`,
    ...body,
    '</svg>',
    '',
  ].join('\n');
}

function lineOf({ name, values }: Line, kind: string, x: Scale, y: Scale, nameY: number) {
  const points = values.flatMap((value, i) => (value === null ? [] : [{ value, at: x(i) }]));
  const path = points.map(({ value, at }) => `${at} ${y(value.median)}`).join('L');
  return [
    `  <path class="line ${kind}" d="M${path}"/>`,
    ...points.flatMap(({ value, at }) => [
      `  <path class="${kind}" d="M${at} ${y(value.min)}V${y(value.max)}"/>`,
      `  <circle class="${kind}" cx="${at}" cy="${y(value.median)}" r="3"/>`,
    ]),
    `  <text class="${kind}" x="${x(values.length - 1) + 11}" y="${nameY + 4}">${escape(name)}</text>`,
  ];
}

/** Returns the smallest step of at least `least` that is 1, 2 or 5 times a power of ten. */
function stepOf(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least || 1));
  return power * [1, 2, 5, 10].find((times) => times * power >= least * 0.999)!;
}

/** Moves labels down until they do not overlap. */
function apart(heights: number[]): number[] {
  const order = heights.map((height, i) => ({ height, i })).sort((a, b) => a.height - b.height);
  let free = -Infinity;
  for (const one of order) {
    heights[one.i] = Math.max(one.height, free);
    free = heights[one.i]! + LABEL_GAP;
  }
  return heights;
}

const round = (n: number) => Math.round(n * 10) / 10;
const numberText = (n: number) => n.toLocaleString('en-US', { maximumSignificantDigits: 3 });
const escape = (text: string) =>
  text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/"/g, '&quot;');
