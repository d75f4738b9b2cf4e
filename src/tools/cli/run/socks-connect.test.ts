/** ssh's ProxyCommand, between pipes as ssh makes them and a SOCKS server. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'

const SCRIPT = '"$0" "$1" "$2" far 22 | { cat; echo " end"; }'
/** Size of the greeting and of the request for `far`. */
const ASKED_BYTES = 3 + 10

/** @returns once the request is granted */
async function start() {
  const server = createServer({ allowHalfOpen: true })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const words = [process.execPath, `${PACKAGE_ROOT}dist/cli/run/socks-connect.js`]
  const child = spawn('bash', [
    '-o',
    'pipefail',
    '-c',
    SCRIPT,
    ...words,
    `${(server.address() as AddressInfo).port}`,
  ])
  const exit = Promise.all([text(child.stderr), once(child, 'close').then(([code]) => code)])
  const [far] = (await once(server, 'connection')) as [Socket]
  onTestFinished(() => {
    server.close()
    far.destroy()
    child.stdin.destroy()
  })
  // The greeting and the request may arrive in one piece, or in two.
  await until(() => far.read(ASKED_BYTES) !== null)
  far.write(Uint8Array.of(5, 0, 5, 0, 0, 1, 0, 0, 0, 0, 0, 0))
  const got = { text: '' }
  child.stdout.on('data', bytes => (got.text += bytes))
  return { child, far, got, exit }
}

it("passes the server's end on while its own input is open, and the data after that", async () => {
  const { child, far, got, exit } = await start()
  far.end('banner')
  await until(() => got.text === 'banner end\n')
  child.stdin.end('last words')
  expect(await text(far)).toBe('last words')
  expect(await exit).toEqual(['', 0])
})

it('fails on a reset', async () => {
  const { child, far, exit } = await start()
  child.stdin.write('question')
  await once(far, 'data')
  far.write('half')
  far.resetAndDestroy()
  expect(await exit).toEqual([expect.stringMatching(/^putnext socks: far port 22: .*ECONNRESET/), 1])
})
