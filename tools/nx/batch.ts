/**
 * Adapts a tool to Nx's batch executor interface. Nx selects and caches tasks per project, but passes all
 * tasks that must run to one call, so the tool starts once instead of once per project.
 */
import type { Executor, TaskGraphExecutor, TaskResult } from 'nx/src/config/misc-interfaces';

export interface BatchTask {
  readonly project: string;
  readonly target: string;
  /** The folders to process, relative to the workspace root. */
  readonly paths: readonly string[];
}

/** Returns one result per task, in the same order. */
export type BatchTool = (root: string, tasks: readonly BatchTask[]) => TaskResult[];

export interface ExecutorOptions {
  readonly paths?: string[];
}

export function batchExecutor(tool: BatchTool): TaskGraphExecutor<ExecutorOptions> {
  return async (graph, options, _overrides, { root }) => {
    const tasks = Object.values(graph.tasks);
    const startTime = Date.now();
    const results = tool(
      root,
      tasks.map(({ id, target: { project, target }, projectRoot = '' }) => ({
        project,
        target,
        paths: options[id]?.paths ?? [projectRoot],
      })),
    );
    // Nx prints the output of a batch task only when it replays the task from the cache.
    for (const { success, terminalOutput } of results) {
      if (!success) process.stdout.write(terminalOutput);
    }
    const times = { startTime, endTime: Date.now() };
    return Object.fromEntries(
      tasks.map(({ id }, i) => [id, { ...(results[i] as TaskResult), ...times }]),
    );
  };
}

/** Nx uses this form with `--batch=false`. */
export function singleExecutor(tool: BatchTool): Executor<ExecutorOptions> {
  return async (options, { root, projectName = '', targetName = '', projectsConfigurations }) => {
    const paths = options.paths ?? [projectsConfigurations.projects[projectName]?.root ?? ''];
    const [result] = tool(root, [{ project: projectName, target: targetName, paths }]);
    console.log(result?.terminalOutput);
    return { success: result?.success ?? false };
  };
}
