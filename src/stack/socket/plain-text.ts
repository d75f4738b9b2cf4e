/** The rule for ports without TLS. */

import type { Runtime } from '../streams/runtime.ts'
import { trustOf } from '../transport/trust.ts'

/** Whether a service may open ports without TLS: the stack has no `trust`, or the service's rule says `anyone`. */
export const admitsPlainText = (runtime: Runtime, service: string): boolean =>
  (trustOf(runtime)?.refusalOf(service, null) ?? null) === null
