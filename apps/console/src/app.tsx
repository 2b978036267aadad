/** The root component: shows the login form, the connection status or the shell. */
import type { VNode } from 'preact';
import { Login } from './login.js';
import { Notice } from './components/layout.js';
import { session } from './session.js';
import { Shell } from './shell.js';

export function App(): VNode {
  const { value: now } = session;
  switch (now.type) {
    case 'open':
      return <Shell />;
    case 'login':
      return <Login reason={now.reason} />;
    case 'unreachable':
      return (
        <main class="alone">
          <Notice tone="bad" title="Cannot connect to the cluster">
            Retrying automatically. Last error: {now.reason}
          </Notice>
        </main>
      );
    case 'connecting':
      return (
        <main class="alone">
          <p class="loading">Connecting…</p>
        </main>
      );
  }
}
