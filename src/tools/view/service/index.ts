/** The page's server, and the types of what it shows. */
export { LOOPBACK, listenOnHost, listenOnNode } from './listen.ts'
export { captureOn, streamChangeOf } from './page-joints.ts'
export { viewSelf } from './self-view.ts'
export type { LabControls, PageJoint, SelfView, SelfViewOptions, Shown } from './shown.ts'
