/// <reference types="node" preserve="true" />

import './with-parts.ts'

export * from './node/gateway/index.ts'
export type { GuestExit, GuestProgram } from './stack/host/guest.ts'
