/**
 * Renders charts as SVG. A chart has its own background for light and dark themes, and
 * needs no scripts or fonts.
 */
import { whole } from './page.js';
import type { Spread } from './results.js';

type Scale = (value: number) => number;

const DOTS = { width: 720, left: 236, right: 686, top: 74, rowHeight: 26 };
const PANELS = { columns: 3, width: 290, height: 190, top: 74, plotWidth: 205, plotHeight: 130 };

const STYLE = `
    svg { color-scheme: light dark; }
    text { font: 12px system-ui, sans-serif; fill: #59636e; }
    .ground { fill: #ffffff; stroke: #d1d9e0; }
    .title { font-size: 14px; font-weight: 600; fill: #1f2328; }
    .grid { stroke: #d1d9e0; }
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

/** Draws a grid of line charts, each with its own linear axes. `names` label up to three lines. */
export function linePlots(
  title: string,
  unit: string,
  names: readonly string[],
  panels: readonly { label: string; lines: readonly { x: number; y: number }[][] }[],
): string {
  const { columns, width, height, top, plotWidth, plotHeight } = PANELS;
  if (names.length > CLASSES.length)
    throw new Error(`a chart has at most ${CLASSES.length} lines, got ${names.join(', ')}`);
  const legend = names.map(
    (name, i) =>
      `  <text class="${CLASSES[i]}" x="${14 + 130 * i}" y="60">● ${escape(name)}</text>`,
  );
  const body = panels.flatMap(({ label, lines }, at) => {
    const left = 58 + (at % columns) * width;
    const bottom = top + Math.floor(at / columns) * height + 28 + plotHeight;
    const xMax = axisEnd(lines.flat().map((point) => point.x));
    const yMax = axisEnd(lines.flat().map((point) => point.y));
    const x: Scale = (value) => round(left + (value * plotWidth) / xMax);
    const y: Scale = (value) => round(bottom - (value * plotHeight) / yMax);
    return [
      `  <text x="${left}" y="${y(yMax) - 12}" style="font-weight: 600">${escape(label)}</text>`,
      ...[0, 0.5, 1].flatMap((share) => [
        `  <path class="grid" d="M${left} ${y(share * yMax)}h${plotWidth}"/>`,
        `  <text x="${left - 6}" y="${y(share * yMax) + 4}" text-anchor="end">${whole(share * yMax)}</text>`,
        `  <text x="${x(share * xMax)}" y="${bottom + 17}" text-anchor="middle">${whole(share * xMax)}</text>`,
      ]),
      ...lines.flatMap((line, i) => [
        `  <polyline class="${CLASSES[i]}" fill="none" points="${line.map((p) => `${x(p.x)},${y(p.y)}`).join(' ')}"/>`,
        ...line.map((p) => `  <circle class="${CLASSES[i]}" cx="${x(p.x)}" cy="${y(p.y)}" r="3"/>`),
      ]),
    ];
  });
  const rows = Math.ceil(panels.length / columns);
  return svg(title, unit, columns * width, top + rows * height, [...legend, ...body]);
}

/** Rounds the largest value up to one significant digit. */
function axisEnd(values: readonly number[]): number {
  const most = Math.max(10, ...values);
  const unit = 10 ** Math.floor(Math.log10(most));
  return Math.ceil(most / unit) * unit;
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

const round = (n: number) => Math.round(n * 10) / 10;
const escape = (text: string) =>
  text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/"/g, '&quot;');
