/** The console: a page in a browser that shows a cluster and changes it. Begins here. */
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
  // On its way while we connect. Whoever shows it tells if it cannot be loaded.
  findPage(route.value)
    ?.load()
    .catch(() => undefined);
}
