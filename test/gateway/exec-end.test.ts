/** The end of a program: it waits for packets that modules hold, and needs no node if nothing was sent. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { loadedCode } from '../../scripts/measure/lib/loaded-code.mjs'
import { describeOutside, SERVER } from '../support/gateway/outside.ts'
import { until } from '../support/until.ts'

const FILES = {
  'hold.mjs': `import { M_DATA, putnext } from 'putnext/streams'
const put = (q, mp) => (mp.type === M_DATA ? void setTimeout(putnext, 200, q, mp) : putnext(q, mp))
export default { name: 'hold', hiwat: 65536, lowat: 1024, open: () => null, close() {}, read: { put }, write: { put: putnext } }`,
  'connect.mjs': `export const connect = () => ({ modules: ['./hold.mjs'] })`,
  'no-timers.cjs': 'globalThis.setTimeout = () => setInterval(() => {}, 1e9).unref()',
}

describeOutside('the end of putnext exec', ['bash'], outside => {
  const datagrams: string[] = []
  const udp = createSocket('udp4', bytes => datagrams.push(String(bytes)))

  beforeAll(async () => {
    for (const [name, text] of Object.entries(FILES)) writeFileSync(`${outside.folder}/${name}`, text)
    await once(udp.bind(9), 'listening')
  })
  afterAll(() => void udp.close())

  it.concurrent.each([
    ['--module', 'impair delay=200ms'],
    ['--module', './hold.mjs'],
    ['--connect', './connect.mjs'],
  ])('delivers a datagram that %s %s holds', async (option, value) => {
    const script = `echo -n ${value} > /dev/udp/${SERVER.v4}/9`
    const result = await outside.putnext('exec', option, value, '--', 'bash', '-c', script)
    expect(result).toEqual({ code: 0, stdout: '', stderr: '' })
    await until(() => datagrams.includes(value))
  })

  it('loads no node for a program that ends within its head start and sends nothing', async () => {
    // Without timers the head start never ends, however slow the machine is.
    vi.stubEnv('NODE_OPTIONS', `--require ${outside.folder}/no-timers.cjs`)
    onTestFinished(() => void vi.unstubAllEnvs())
    const { sources } = await loadedCode(['exec', '--', 'true'])
    expect(sources).toContain('src/stack/host/guest/guest.ts')
    expect(sources.filter(path => /node_modules\/|node\/node\.ts|inet\/stack\.ts/.test(path))).toEqual([])
  })
})
