/** The login form. It is not shown if the browser's client certificate identifies a user. */
import type { VNode } from 'preact';
import { formText } from './components/form-text.js';
import { openSession } from './session.js';

export function Login({ reason }: { readonly reason: string }): VNode {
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
          <input name="name" autocomplete="username" autocapitalize="none" required autofocus />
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
