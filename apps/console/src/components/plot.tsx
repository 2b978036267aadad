/**
 * A time-series chart, drawn by uPlot, which is loaded on demand. The legend shows the latest
 * values, or those under the pointer, and is the part that screen readers announce.
 */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type uPlot from 'uplot';
import { theme } from '../theme.js';

export interface PlotLine {
  readonly name: string;
  /** One value per time. Null leaves a gap in the line. */
  readonly values: readonly (number | null)[];
}

interface PlotProps {
  readonly title: string;
  /** Unix times in milliseconds, in ascending order. */
  readonly times: readonly number[];
  /** At most two. The first is blue and the second is gray. */
  readonly lines: readonly PlotLine[];
  /** Formats a value with its unit. */
  readonly format: (value: number) => string;
}

const HEIGHT = 130;
/** The minimum time range, so that the first points do not move quickly across the chart. */
const SPAN_MS = 120_000;
const COLOURS = ['--link', '--muted'] as const;

export function Plot({ title, times, lines, format }: PlotProps): VNode {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef({ times, lines, format });
  latest.current = { times, lines, format };
  const [at, setAt] = useState<number | null>(null);
  const { value: colours } = theme;

  useEffect(() => {
    const element = container.current;
    if (element === null) return undefined;
    let isUnmounted = false;
    const draw = async (): Promise<void> => {
      const { default: UPlot } = await import('uplot');
      if (isUnmounted) return;
      plot.current?.destroy();
      const options = plotOptions(element, lines.length, () => latest.current, setAt);
      plot.current = new UPlot(options, plotData(latest.current), element);
    };
    void draw();
    const resized = new ResizeObserver(() => {
      plot.current?.setSize({ width: element.clientWidth, height: HEIGHT });
    });
    resized.observe(element);
    const dark = matchMedia('(prefers-color-scheme: dark)');
    const redraw = (): void => void draw();
    dark.addEventListener('change', redraw);
    return () => {
      isUnmounted = true;
      resized.disconnect();
      dark.removeEventListener('change', redraw);
      plot.current?.destroy();
      plot.current = null;
    };
  }, [colours, lines.length]);

  useEffect(() => plot.current?.setData(plotData(latest.current)), [times, lines]);

  const index = at !== null && at < times.length ? at : times.length - 1;
  return (
    <figure class="plot">
      <figcaption>
        <h3>{title}</h3>
        <ul>
          {lines.map(({ name, values }, i) => (
            <li key={name} class={i === 0 ? 'first' : 'second'}>
              {name} <strong>{valueText(values[index], format)}</strong>
            </li>
          ))}
        </ul>
      </figcaption>
      <div ref={container} class="canvas" aria-hidden="true" />
    </figure>
  );
}

function valueText(value: number | null | undefined, format: (value: number) => string): string {
  return value === null || value === undefined ? '–' : format(value);
}

type Latest = Omit<PlotProps, 'title'>;

function plotData({ times, lines }: Latest): uPlot.AlignedData {
  const seconds = times.map((ms) => ms / 1_000);
  return [seconds, ...lines.map(({ values }) => [...values])];
}

/** Returns the x-axis range in seconds, even if there are no points. */
function timeRange({ times }: Latest): [number, number] {
  const last = times.at(-1) ?? Date.now();
  return [Math.min(times[0] ?? last, last - SPAN_MS) / 1_000, last / 1_000];
}

function plotOptions(
  element: HTMLElement,
  lineCount: number,
  latest: () => Latest,
  onCursor: (index: number | null) => void,
): uPlot.Options {
  const styles = getComputedStyle(element);
  // A canvas needs a resolved color, and the value of a variable is still `light-dark(...)`.
  const colour = (name: string): string => {
    element.style.color = `var(${name})`;
    return styles.color;
  };
  const axis = {
    stroke: colour('--muted'),
    font: `11px ${styles.fontFamily}`,
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    padding: [8, 24, 0, 0],
    cursor: { y: false, drag: { x: false, y: false }, points: { size: 5 } },
    scales: {
      x: { range: () => timeRange(latest()) },
      y: { range: (_, __, max) => [0, Math.max(1, max * 1.1)] },
    },
    axes: [
      { ...axis, grid: { show: false }, size: 22, space: 70, values: formatTicks },
      {
        ...axis,
        size: 62,
        space: 32,
        values: (_, splits) => splits.map((value) => latest().format(value)),
      },
    ],
    series: [
      {},
      ...COLOURS.slice(0, lineCount).map((name, i) => ({
        stroke: colour(name),
        width: 1.5,
        // Distinguish the lines without relying on color.
        ...(i > 0 && { dash: [4, 2] }),
        points: {
          show: true,
          size: 4,
          filter: (plot: uPlot, line: number) => isolatedPoints(plot.data[line] ?? []),
        },
      })),
    ],
    hooks: { setCursor: [({ cursor }) => onCursor(cursor.idx ?? null)] },
  };
}

/** Returns the indexes of values without neighbors, which need a point to be visible. */
function isolatedPoints(values: ArrayLike<number | null | undefined>): number[] {
  return Array.from(values, (value, i) => {
    const isAlone = (values[i - 1] ?? null) === null && (values[i + 1] ?? null) === null;
    return (value ?? null) !== null && isAlone ? i : -1;
  }).filter((i) => i >= 0);
}

/** Formats the x-axis labels in the local time zone. */
function formatTicks(_: uPlot, splits: readonly number[]): string[] {
  return splits.map((seconds) => {
    const time = new Date(seconds * 1_000);
    const isFullMinute = seconds % 60 === 0;
    const style = { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' } as const;
    return time.toLocaleTimeString([], isFullMinute ? style : { ...style, second: '2-digit' });
  });
}
