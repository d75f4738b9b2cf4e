/** The routes of a running lab, for commands. */
export { interfaceOf, resolveRoute } from './file/expand-routes.ts'
export { wireFinder, wiresOf } from './inproc/inproc-wiring.ts'
export { onWire } from './inproc/wire-routes.ts'
export { isOfKernel, kernelMetric } from './netns/kernel-routes.ts'
export { NamespaceRouter } from './netns/router.ts'
