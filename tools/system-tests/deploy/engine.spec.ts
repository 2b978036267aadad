import { Project } from './engine.js';

afterEach(() => jest.restoreAllMocks());

/** Crashes a container for which the engine reports `pid`. No signal is sent. */
function crash(pid: number) {
  const kill = jest.spyOn(process, 'kill').mockReturnValue(true);
  const project = new Project('p', {});
  jest.spyOn(project, 'inspect').mockResolvedValue(String(pid));
  return { kill, done: project.crash('node1') };
}

test('a crash kills the process of the container', async () => {
  const { kill, done } = crash(4321);
  await done;
  expect(kill.mock.calls).toEqual([[4321, 'SIGKILL']]);
});

test('fails without killing anything if the container is not running', async () => {
  const { kill, done } = crash(0);
  await expect(done).rejects.toThrow('service node1 is not running, so it cannot be killed');
  expect(kill).not.toHaveBeenCalled();
});
