/**
 * `GET /stalls`, by which a lab has a node watch for stalls during a measurement. `since` is the beginning of the
 * measurement, in ms since 1970, and `for` is its length in ms.
 */
import { StackError } from '../../stack/base/errors.ts'
import { watchStalls } from '../loop/node-stalls.ts'
import type { ControlContext } from './context.ts'

/** Longest watch that one request may ask for, in ms. */
const FOR_MS_MAX = 600_000

export async function getStalls({ node, url }: ControlContext): Promise<object> {
  const numberParam = (key: string): number => Number(url.searchParams.get(key) || Number.NaN)
  const request = { sinceMs: numberParam('since'), forMs: numberParam('for') }
  if (!Number.isSafeInteger(request.sinceMs) || !(request.forMs >= 0 && request.forMs <= FOR_MS_MAX))
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `give "since" in ms since 1970, and "for" as 0 to ${FOR_MS_MAX} ms`,
    )
  watchStalls(node.loop, request)
  await node.whole?.watchStalls(request)
  return {}
}
