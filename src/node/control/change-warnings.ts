/** The warnings for the values of `impair` in a change of a stream. The command and the web UI share this. */
import type { StreamView } from '../plumbing/plumbing.ts'
import type { PlumbingRequest } from '../plumbing/requests.ts'

/** The values that are easy to misread. @param stream - after the change */
export async function valueWarnings({ instances }: StreamView, request: PlumbingRequest): Promise<string[]> {
  if (!('options' in request)) return []
  const changed = request.op === 'configure' ? instances.find(({ label }) => label === request.module) : null
  if ((changed?.module ?? request.module) !== 'impair') return []
  const { impairWarnings } = await import('../config/impair-words.ts')
  return impairWarnings((request.options ?? {}) as object)
}
