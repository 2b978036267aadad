/** The entry point of the web console. */
import { options, render } from 'preact';
import { App } from './app.js';
import { findPage } from './pages.js';
import { route } from './route.js';
import { openSession } from './session.js';
import './style/console.css';

// By default, effects run after the next paint. Until then, a visible control has no listeners, and an
// effect can undo the user's input, such as a scroll. Run effects before the next input event instead.
options.requestAnimationFrame = (runEffects) => queueMicrotask(runEffects);

const root = document.getElementById('app');
if (root !== null) {
  root.replaceChildren();
  render(<App />, root);
  void openSession();
  // Preload the page while connecting. The shell reports a failure to load it.
  findPage(route.value)
    ?.load()
    .catch(() => undefined);
}
