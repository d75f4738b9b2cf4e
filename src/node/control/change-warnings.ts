/** The warnings about a change of a stream that has been made. The command and the web UI share them. */
import type { StreamView } from '../plumbing/plumbing.ts'
import type { PlumbingRequest } from '../plumbing/requests.ts'

/** The values of `impair` that are easy to misread, or have no effect. @param stream - after the change */
export async function valueWarnings({ instances }: StreamView, request: PlumbingRequest): Promise<string[]> {
  if (!('options' in request)) return []
  const changed = request.op === 'configure' ? instances.find(({ label }) => label === request.module) : null
  if ((changed?.module ?? request.module) !== 'impair') return []
  const now = changed?.settings as { out?: object; in?: object } | undefined
  const { impairWarnings } = await import('../config/impair-words.ts')
  return impairWarnings((request.options ?? {}) as object, { ...now?.out, ...now?.in })
}
