/** Shows the steps of an action. The console cannot detect the deployment, so the user selects it. */
import {
  type Advice,
  KUBEADM,
  PROCESS,
  SYSTEMD,
  type ServiceCommands,
  composeCommands,
  helmCommands,
  renderAdvice,
} from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';

const DEPLOYMENTS: Readonly<Record<string, ServiceCommands>> = {
  systemd: SYSTEMD,
  'Compose on one host': composeCommands(undefined),
  'Compose on three hosts': composeCommands('member'),
  Helm: helmCommands('NAMESPACE/POD'),
  kubeadm: KUBEADM,
  Other: PROCESS,
};

export function Procedure({ of }: { readonly of: Advice }): VNode {
  const [name, setName] = useState('systemd');
  return (
    <>
      <label>
        Deployment{' '}
        <select value={name} onChange={(event) => setName(event.currentTarget.value)}>
          {Object.keys(DEPLOYMENTS).map((one) => (
            <option key={one}>{one}</option>
          ))}
        </select>
      </label>
      <p>
        {renderAdvice(of, DEPLOYMENTS[name] ?? PROCESS).map(({ text, isCommand }, i) => {
          if (isCommand) return <code key={text}>{text}</code>;
          return i === 0 ? text.charAt(0).toUpperCase() + text.slice(1) : text;
        })}
      </p>
    </>
  );
}
