/** The configuration that the centre holds, for commands that show and change it. */
export { proposalIn, shortId } from './config/approvals.ts'
export { valueText } from './config/changes.ts'
export { documentSchema } from './config/document.ts'
export { namesText } from './config/reach.ts'
export { parseKey } from './config/tree.ts'
