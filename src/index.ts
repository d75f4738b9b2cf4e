/// <reference types="node" preserve="true" />
/**
 * The exports that most programs need; each folder's own subpath (`putnext/streams`, `putnext/dgram`, …) has the rest.
 */

import './with-parts.ts'

export { NodeLoop } from './node/loop/loop.ts'
export { Node } from './node/node.ts'
export * from './stack/base/index.ts'
export { InetStack } from './stack/inet/stack.ts'
export * from './stack/socket/index.ts'
export { Arena, type DriverInfo, type ModuleInfo, Runtime, Stream } from './stack/streams/index.ts'
