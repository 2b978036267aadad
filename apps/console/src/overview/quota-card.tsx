/** What fills the quota: how much there is, and the prefixes that take it, each a way to its keys. */
import type { VNode } from 'preact';
import { type ClusterFacts, nameOf, spaceOf } from '@conclave/diagnostics';
import type { Asked } from '../asked.js';
import { Shown } from '../parts/failure.js';
import { Card } from '../parts/layout.js';
import { PrefixLink } from '../parts/prefix-link.js';
import { bytesText, countOf } from '../parts/units.js';
import { type Filling, type Prefix, sizeOf } from './filling.js';
import { RoomButton } from './space-dialog.js';

const ROWS = 8;
/** A part of what is used that is worth a word. */
const OLD_PART = 0.2;

export function QuotaCard({
  facts,
  filling,
}: {
  readonly facts: ClusterFacts;
  readonly filling: Asked<Filling>;
}): VNode {
  const space = spaceOf(facts.members);
  return (
    <Card title="Storage usage">
      {space !== null && (
        <p class="used">
          <meter
            min={0}
            max={space.quota}
            low={space.quota * 0.8}
            high={space.quota * 0.95}
            optimum={0}
            value={space.used}
            aria-label="Quota usage"
          />
          <strong>{bytesText(space.used)}</strong> of {bytesText(space.quota)} quota (
          {partText(space.used / space.quota)}) on {nameOf(space.one)}
        </p>
      )}
      <Shown of={filling}>
        {(value) => (
          <>
            <Prefixes of={value} />
            {value.oldBytes > OLD_PART * allOf(value) && (
              <div class="row">
                <p class="muted">Key history uses about {bytesText(value.oldBytes)}.</p>
                <RoomButton facts={facts} done={filling.again} />
              </div>
            )}
          </>
        )}
      </Shown>
    </Card>
  );
}

function Prefixes({ of }: { readonly of: Filling }): VNode {
  if (of.keys === 0) return <p class="muted">The cluster has no keys.</p>;
  const shown = of.prefixes.slice(0, ROWS);
  const all = allOf(of);
  const rest = of.prefixes.slice(ROWS);
  return (
    <>
      <ol class="prefixes">
        {shown.map((one) => (
          <PrefixRow key={one.prefix} one={one} all={all} />
        ))}
      </ol>
      {rest.length > 0 && (
        <p class="muted">
          {countOf(rest.length, 'more prefix', 'more prefixes')}:{' '}
          {bytesText(rest.reduce((sum, one) => sum + sizeOf(one), 0))}.
        </p>
      )}
    </>
  );
}

function allOf({ prefixes }: Filling): number {
  return prefixes.reduce((sum, one) => sum + sizeOf(one), 0);
}

function PrefixRow({ one, all }: { readonly one: Prefix; readonly all: number }): VNode {
  const part = all === 0 ? 0 : sizeOf(one) / all;
  return (
    <li>
      <PrefixLink of={one.prefix} />
      <span class="size">
        {bytesText(sizeOf(one))} <span class="muted">in {countOf(one.keys, 'key')}</span>
      </span>
      <span class="bar" aria-hidden="true">
        <span style={{ width: partText(part) }} />
      </span>
    </li>
  );
}

function partText(part: number): string {
  return `${(part * 100).toFixed(part < 0.0995 ? 1 : 0)}%`;
}
