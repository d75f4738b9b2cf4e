/** Checks the values of `impair` in a change of a stream. The command and the web UI share this. */
import { loneImpairKeys, refuseLoneKeys, valuesInForce } from '../config/impair-places.ts'
import type { StreamView } from '../plumbing/plumbing.ts'
import type { PlumbingRequest } from '../plumbing/requests.ts'
import type { ControlClient } from './client.ts'

/**
 * Refuses a value that only modifies a missing one. The node accepts it, since a lab may add the other one later.
 * @param client - is asked for the values in force. A new instance needs none.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export async function refuseLoneChange(request: PlumbingRequest, client?: ControlClient): Promise<void> {
  if (!('options' in request) || loneImpairKeys({ impair: request.options }).length === 0) return
  if (request.op !== 'configure')
    return request.module === 'impair' ? refuseLoneKeys(request.options) : undefined
  const { streams = [] } = (await client?.plumbing()) ?? {}
  const instance = streams
    .find(({ name }) => name === request.stream)
    ?.instances.find(({ label }) => label === request.module)
  const { reset } = request.options as { reset?: unknown }
  if (instance?.module === 'impair')
    refuseLoneKeys(request.options, String(reset) === 'true' ? {} : valuesInForce(instance.settings))
}

/** The values that are easy to misread. @param stream - after the change */
export async function valueWarnings({ instances }: StreamView, request: PlumbingRequest): Promise<string[]> {
  if (!('options' in request)) return []
  const changed = request.op === 'configure' ? instances.find(({ label }) => label === request.module) : null
  if ((changed?.module ?? request.module) !== 'impair') return []
  const { impairWarnings } = await import('../config/impair-words.ts')
  return impairWarnings((request.options ?? {}) as object)
}
