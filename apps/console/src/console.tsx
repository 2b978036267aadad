/** The entry point of the web console. */
import { render } from 'preact';
import { App } from './app.js';
import { findPage } from './pages.js';
import { route } from './route.js';
import { openSession } from './session.js';
import './style/console.css';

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
