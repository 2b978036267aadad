/** Attaches discovery to a member's process. */
export { attachPublisher, findMembers } from './discover-members.js';
