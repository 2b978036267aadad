/** The entry point of the web console. */
import { type VNode, options, render } from 'preact';
import { formText } from './components/controls.js';
import { ignoreDoubleClicks } from './components/double-click.js';
import { Notice } from './components/layout.js';
import { findPage } from './pages.js';
import { route } from './route.js';
import { openSession, session } from './login-session.js';
import { Shell } from './shell.js';
import './style/console.css';

// By default, effects run after the next paint. Until then, a visible control has no listeners, and an
// effect can undo the user's input, such as a scroll. Run effects before the next input event instead.
options.requestAnimationFrame = (runEffects) => queueMicrotask(runEffects);

const root = document.getElementById('app');
if (root !== null) {
  ignoreDoubleClicks();
  root.replaceChildren();
  render(<App />, root);
  void openSession();
  // Preload the page while connecting. The shell reports a failure to load it.
  findPage(route.value)
    ?.load()
    .catch(() => undefined);
}

/** The root component: shows the login form, the connection status or the shell. */
export function App(): VNode {
  const { value: now } = session;
  switch (now.type) {
    case 'open':
      return <Shell />;
    case 'login':
      return <Login reason={now.reason} name={now.name ?? ''} />;
    case 'unreachable':
      return (
        <main class="alone">
          <Notice tone="bad" title="Cannot connect to the cluster">
            <p>Retrying automatically. Last error: {now.reason}</p>
            <p>
              If authentication is enabled, logging in requires a quorum. For details, run{' '}
              <code>conclavectl doctor</code>.
            </p>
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

/** The login form. It is not shown if the browser's client certificate identifies a user. */
export function Login({ reason, name }: { readonly reason: string; readonly name: string }): VNode {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    void openSession({ name: formText(form, 'name'), password: formText(form, 'password') });
  };
  return (
    <main class="alone">
      <form class="card login" onSubmit={submit}>
        <h1>
          <img src="./icon.svg" alt="" width="26" height="26" />
          Conclave
        </h1>
        <p>This cluster requires authentication.</p>
        {reason !== '' && (
          <p class="fault" role="alert">
            {reason}
          </p>
        )}
        <label>
          Username
          <input
            name="name"
            defaultValue={name}
            autocomplete="username"
            autocapitalize="none"
            required
            autofocus
          />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <button class="main">Log in</button>
      </form>
    </main>
  );
}
