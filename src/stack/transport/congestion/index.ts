/// <reference types="node" preserve="true" />
/** `putnext/congestion` lets you write your own congestion control. See docs/reference/congestion.md. */

export { defineOptions } from '../../base/module-options.ts'
export type {
  AckSample,
  CongestionCause,
  CongestionControl,
  CongestionEvent,
  CongestionFlow,
  FlowWithOptions,
  LossSample,
} from './control.ts'
export { cubic } from './cubic.ts'
export { defineCongestionControl, registerCongestionControl } from './define.ts'
export { newreno } from './newreno.ts'
