/** Who asks for most just now, for which keys, and what is watched. */
import type { ComponentChildren, VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { useAsked } from '../asked.js';
import { Shown } from '../parts/failure.js';
import { Card } from '../parts/layout.js';
import { PrefixLink } from '../parts/prefix-link.js';
import { bytesText, countText } from '../parts/units.js';
import { type Busiest, askBusiest } from './ask.js';

const EVERY_MS = 5_000;
const ROWS_MAX = 8;
const COUNTING = 'Collecting data…';

export function BusiestCards({ member }: { readonly member: string }): VNode {
  const before = useRef<Busiest | null>(null);
  const asked = useAsked(
    async (client, signal) => {
      before.current = await askBusiest(client, signal, member, before.current);
      return before.current;
    },
    [member],
    EVERY_MS,
  );
  return (
    <>
      <h2>Top clients, prefixes and watches</h2>
      <Shown of={asked}>
        {({ clients, prefixes, watches, isNew }) => (
          <div class="busiest">
            <Top
              title="Clients"
              heads={['Requests', 'Bytes in', 'Bytes out']}
              none={isNew ? COUNTING : 'No active clients.'}
            >
              {clients.slice(0, ROWS_MAX).map((row) => (
                <Line key={row.client} title={row.client} name={row.client}>
                  {`${countText(row.calls)}/s`}
                  {`${bytesText(row.requestBytes)}/s`}
                  {`${bytesText(row.answerBytes)}/s`}
                </Line>
              ))}
            </Top>
            <Top
              title="Prefixes"
              heads={['Writes', 'Reads']}
              none={isNew ? COUNTING : 'No recent reads or writes.'}
            >
              {prefixes.slice(0, ROWS_MAX).map((row) => (
                <Line key={row.prefix} title={row.prefix} name={<PrefixLink of={row.prefix} />}>
                  {`${countText(row.writes)}/s`}
                  {`${countText(row.reads)}/s`}
                </Line>
              ))}
            </Top>
            <Top
              title="Watches"
              heads={['Watchers', 'Events', 'Lagging']}
              none="No active watches."
            >
              {watches.slice(0, ROWS_MAX).map((row) => (
                <Line key={row.range} title={row.range} name={<code>{row.range}</code>}>
                  {countText(row.watchers)}
                  {row.events === null ? '…' : `${countText(row.events)}/s`}
                  {row.lagging === 0 ? '0' : <strong class="warn-text">{row.lagging}</strong>}
                </Line>
              ))}
            </Top>
          </div>
        )}
      </Shown>
    </>
  );
}

interface TopProps {
  readonly title: string;
  readonly heads: readonly string[];
  /** Where there is no row. */
  readonly none: string;
  readonly children: readonly VNode[];
}

function Top({ title, heads, none, children }: TopProps): VNode {
  if (children.length === 0) {
    return (
      <Card title={title}>
        <p class="muted">{none}</p>
      </Card>
    );
  }
  return (
    <Card>
      <div class="scroll" tabIndex={0} role="region" aria-label={title}>
        <table>
          <thead>
            <tr>
              <th>{title}</th>
              {heads.map((head) => (
                <th key={head} class="number">
                  {head}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>{children}</tbody>
        </table>
      </div>
    </Card>
  );
}

interface LineProps {
  readonly name: ComponentChildren;
  /** The whole name, where there is no room for it. */
  readonly title: string;
  readonly children: readonly ComponentChildren[];
}

function Line({ name, title, children }: LineProps): VNode {
  return (
    <tr>
      <td class="name" title={title}>
        <div>{name}</div>
      </td>
      {children.map((value, i) => (
        <td key={i} class="number">
          {value}
        </td>
      ))}
    </tr>
  );
}
