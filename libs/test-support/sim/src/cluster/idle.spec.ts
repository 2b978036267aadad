/** Idle members wake up rarely, but must still maintain leadership. */
import { Stage } from './testing/scripted-cluster.js';

test.each([1, 3])(
  'an idle cluster keeps its leader and replaces it quickly after a crash; seed %i',
  (seed) => {
    const stage = new Stage(seed, 3);
    stage.until('a leader', () => stage.leader !== undefined);
    stage.put('a');
    const { leader } = stage;
    const term = leader?.replica?.term;
    stage.pass(20_000);
    expect(stage.leader).toBe(leader);
    expect(leader?.replica?.term).toBe(term);

    const { timeline } = stage.cluster;
    const diedMs = timeline.nowMs;
    leader?.crash(false);
    stage.until('another leader', () => stage.leader !== undefined);
    expect(timeline.nowMs - diedMs).toBeLessThan(2 * stage.cluster.electionMs + 100);
    expect(stage.verdict()).toBe('');
  },
);
