/** The manual's bond in real time: one lower link is cut under a TCP transfer, and every byte arrives. */
import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable, Writable } from 'node:stream'
import { expect, it, onTestFinished } from 'vitest'
import { InprocLab, readLab } from '../../src/entry/lab.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import type { StreamView } from '../../src/node/plumbing/plumbing.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { readPcapng } from '../../src/stack/module/capture/pcapng-reader.ts'
import { netOn } from '../../src/stack/socket/net/net.ts'
import { until } from '../support/until.ts'

const FILE = `${PACKAGE_ROOT}docs/examples/modules/bond.yaml`
const COMMAND = `${PACKAGE_ROOT}dist/cli/main.js`
const reason = missing('shim', 'packet', 'namespaces', 'ip') || missingProgram('socat')
const BYTES = 2_000_000
const DATA = Buffer.from(Uint32Array.from({ length: BYTES / 4 }, (_, i) => i).buffer)

/** Sends the data to an echo service. The cut comes once the first bytes are back, and before the second half is sent. */
async function echoThrough(to: Writable, from: Readable, cut: () => void): Promise<void> {
  const chunks: Buffer[] = []
  let received = 0
  from.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    received += chunk.length
  })
  to.write(DATA.subarray(0, BYTES / 2))
  await until(() => received > 0, 'the first echo')
  cut()
  to.write(DATA.subarray(BYTES / 2))
  await until(() => received >= BYTES, 'the whole echo')
  expect(Buffer.concat(chunks).equals(DATA)).toBe(true)
}

const countersOf = (streams: readonly StreamView[], link: string) =>
  streams.find(({ name }) => name === link)!.instances.at(-1)!.counters

it('in one process', async () => {
  await using lab = await InprocLab.start(readLab(FILE, { mode: 'inproc' }))
  const socket = netOn(lab.node('host')).connect(7, '10.77.3.2')
  await echoThrough(socket, socket, () => lab.setLink('left', 'down'))
  socket.destroy()
  expect(countersOf(lab.node('n1').plumbing(), 'bond0')['failovers']).toBeGreaterThan(0)
})

it.skipIf(reason !== '')(titleWithSkipReason("in namespaces, under the kernel's TCP", reason), async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-bond-'))
  const env = { ...process.env, PUTNEXT_STATE_DIR: directory }
  const putnext = (line: string, ...more: string[]): string =>
    execFileSync(process.execPath, [COMMAND, ...line.split(' '), ...more], {
      encoding: 'utf8',
      env,
      stdio: 'pipe',
    })
  putnext('lab up', FILE)
  onTestFinished(() => {
    putnext('lab down bond')
    rmSync(directory, { recursive: true, force: true })
  })
  const status = () => JSON.parse(putnext('lab status bond --json')).result.labs[0]
  const n1 = new ControlClient(status().nodes[1].control)
  const inHost = [COMMAND, 'lab', 'exec', 'bond/host', '--']
  const socat = spawn(process.execPath, [...inHost, 'socat', '-', 'TCP4:n2:7'], { env })
  const ended = new Promise(resolve => socat.on('close', resolve))
  // On a busy machine a late hello may cause a failover, so the other link is cut until the transfer has begun.
  putnext('lab fault cut bond/right')
  await echoThrough(socat.stdin, socat.stdout, () => {
    putnext('lab fault join bond/right')
    putnext('lab fault cut bond/left')
  })
  socat.stdin.end()
  expect(await ended).toBe(0)
  expect(countersOf((await n1.plumbing()).streams, 'eth2')['tx-bytes']).toBeGreaterThan(BYTES / 2)

  const file = join(directory, 'hellos.pcapng')
  putnext('capture bond/n1 --at eth2/head --count 1 -w', file)
  expect(readPcapng(readFileSync(file)).interfaces).toMatchObject([{ linkType: 1 }])
  putnext('lab fault impair bond/trunk delay=1ms')
  expect((await n1.status()).links.at(-1)).toMatchObject({ driver: 'bond', modules: ['ether', 'impair'] })
  putnext('lab fault join bond/left')
  putnext('lab fault cut bond/trunk')
  expect(status().links.map(({ state }: { state: string }) => state)).toEqual(['up', 'down', 'down', 'down'])
})
