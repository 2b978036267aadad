/** Runs `conclavectl doctor` during a storm. */
import { run } from '../../../apps/e2e/src/testing/process.js';
import { log, messageOf } from '../../command.js';
import { type Cluster, ROOT_USER } from '../cluster.js';

/** Returns whether the doctor of the measured build finds the overload. If it fails, logs the reason. */
export async function reportsOverload(cluster: Cluster, hasAuth: boolean): Promise<boolean> {
  const [file, ...args] = [
    ...cluster.program.saveCommand,
    'doctor',
    '--write-out=json',
    `--endpoints=${cluster.urls.join(',')}`,
    ...(cluster.tls ? cluster.harness.pki.clientFlags('shared') : []),
    ...(hasAuth ? [`--user=${ROOT_USER.name}:${ROOT_USER.password}`] : []),
  ];
  try {
    const { stdout, stderr } = await run(file!, args);
    if (stdout === '') throw new Error(stderr.trim());
    const codes = (JSON.parse(stdout) as { findings: { code: string }[] }).findings.map(
      ({ code }) => code,
    );
    log(`  doctor: ${codes.join(', ') || 'no findings'}`);
    return codes.includes('overloaded');
  } catch (error) {
    log(`  doctor failed: ${messageOf(error)}`);
    return false;
  }
}
