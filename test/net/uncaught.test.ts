/** One read may cause many callbacks. An exception in one of them must not be lost in the next. */
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { CERTIFICATE, KEY } from './certificate.ts'

const PROGRAM = fileURLToPath(new URL('uncaught-program.mjs', import.meta.url))

async function reportedOn(where: string): Promise<string[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, where, KEY, CERTIFICATE])
  return JSON.parse(stdout)
}

it('each exception of a listener is an uncaught exception, as on the sockets of Node', async () => {
  const [theirs, ours] = await Promise.all([reportedOn('kernel'), reportedOn('stack')])
  expect(ours).toEqual(theirs)
  expect(ours.filter(line => line.startsWith('uncaught'))).toHaveLength(13)
})
