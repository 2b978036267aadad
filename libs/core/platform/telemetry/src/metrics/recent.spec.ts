import { Telemetry } from '../telemetry.js';

const MINUTE_MS = 60_000;

/** A member's telemetry with a manual clock. */
class Member {
  readonly telemetry = new Telemetry({
    log: { outputs: [], level: 'error', format: 'json' },
    strict: true,
  });
  #nowMs = 0;

  /** Advances the clock, calling `each` once per minute. */
  pass(minutes: number, each: () => void = () => undefined): void {
    for (let i = 0; i < minutes; i++) {
      this.telemetry.tick(this.#nowMs);
      each();
      this.#nowMs += MINUTE_MS;
    }
    this.telemetry.tick(this.#nowMs);
  }

  late(seconds: number, times: number): void {
    for (let i = 0; i < times; i++) {
      this.telemetry.observe('conclave_event_loop_delay_seconds', seconds);
    }
  }

  value(name: string): number {
    const line = this.telemetry.exposition([name]).split('\n').at(-2) ?? '';
    return Number(line.split(' ')[1]);
  }
}

const DELAY = 'conclave_recent_event_loop_delay_seconds';

test('ignores a few long stalls, and forgets many after ten minutes', () => {
  const member = new Member();
  member.pass(1, () => member.late(0.01, 60));
  member.late(0.3, 5);
  expect(member.value(DELAY)).toBe(0.008);
  member.late(0.3, 1);
  expect(member.value(DELAY)).toBe(0.256);
  member.pass(8, () => member.late(0.01, 30));
  expect(member.value(DELAY)).toBe(0.256);
  member.pass(2, () => member.late(0.01, 30));
  expect(member.value(DELAY)).toBe(0.008);
});

test('ignores the slowest 1% of many observations', () => {
  const member = new Member();
  member.late(0, 990);
  member.late(20, 10);
  expect(member.value(DELAY)).toBe(0);
  member.late(20, 1);
  expect(member.value(DELAY)).toBe(8.192);
});

test('reports nothing with fewer than 50 observations', () => {
  const member = new Member();
  member.late(0.3, 49);
  expect(member.value(DELAY)).toBe(0);
});

test('counts the leader changes of the last hour', () => {
  const member = new Member();
  const change = (): void => member.telemetry.count('etcd_server_leader_changes_seen_total');
  member.pass(1, change);
  member.pass(58);
  expect(member.value('conclave_recent_leader_changes')).toBe(1);
  member.pass(2);
  expect(member.value('conclave_recent_leader_changes')).toBe(0);
});
