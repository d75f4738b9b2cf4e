import { setTimeout as delay } from 'node:timers/promises'
import { onTestFinished } from 'vitest'
import type { NowReply } from '../../../src/tools/timeline/api-types.ts'
import { freePort } from '../free-port.ts'
import { until } from '../until.ts'
import { runLine } from './run-line.ts'

/** Runs a command that serves the page. */
export async function showPage(
  program: Parameters<typeof runLine>[0],
  line: string,
  env: Record<string, string>,
) {
  const port = await freePort()
  const interrupt = new AbortController()
  const said = runLine(program, `${line} --port ${port}`, { env, signal: interrupt.signal })
  const stop = () => {
    interrupt.abort()
    return said
  }
  onTestFinished(async () => void (await stop()))
  const ask = async <T>(path: string): Promise<T> =>
    (await fetch(`http://127.0.0.1:${port}/api/${path}`)).json() as T
  const when = (condition: (now: NowReply) => boolean) =>
    until(() => delay(50).then(() => ask<NowReply>('now').then(condition, () => false)))
  return { ask, when, stop, port }
}
