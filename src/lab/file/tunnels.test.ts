import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { confText, peerSection } from '../../../test/support/driver/wireguard.ts'
import { freePort } from '../../../test/support/free-port.ts'
import { HANG_MS } from '../../../test/support/until.ts'
import { FEATURES } from '../../entry/features.ts'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import { namespaceConfigOf } from './namespace-wiring.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-lab-wg-'))
afterAll(() => rmSync(directory, { recursive: true }))

const write = (name: string, text: string): void =>
  writeFileSync(join(directory, name), text, { mode: 0o600 })
const labOf = (nodes: string, mode: string, more = '') =>
  parseLab('f', `version: 1\nname: vpn\n${more}\nnodes: {${nodes}}`, { mode, directory })

it('two nodes without a link reach each other through their tunnel', async () => {
  const port = await freePort()
  write('a.conf', confText(1, `ListenPort = ${port}`, peerSection(2)))
  write('b.conf', confText(2, peerSection(1, `Endpoint = 127.0.0.1:${port}`)))
  const lab = await InprocLab.start(labOf('a: {wireguard: a.conf}, b: {wireguard: b.conf}', 'inproc'))
  onTestFinished(async () => void (await lab.close()))
  const echo = { address: '10.9.0.1', sequence: 1, bytes: 56, timeoutMs: HANG_MS }
  expect(await lab.node('b').network.ping(echo)).toMatchObject({ kind: 'reply' })
})

it.each(['', 'ethernet: true'])('a node in a namespace gets the link, too: %j', more => {
  write('c.conf', confText(1))
  const topology = labOf('c: {wireguard: c.conf}', 'netns', more)
  const { links } = namespaceConfigOf(FEATURES, topology, topology.nodes[0]!, {
    sockets: { control: false, ipc: '' },
    fabric: '/fabric',
  })
  expect(links).toContainEqual({ name: 'wg0', driver: 'wireguard', file: join(directory, 'c.conf') })
})

it.each([
  ['wireguard: none.conf', 'inproc', /none.conf/],
  ['wireguard: bad.conf', 'inproc', /bad.conf:2/],
  ['wireguard: bad.conf, kind: linux', 'netns', /for nodes of kind stack/],
  ['wireguard: bad.conf', 'sim', /use mode inproc or netns/],
])('refuses %s in mode %s', (node, mode, message) => {
  write('bad.conf', '[Interface]\nPrivateKey = short\n')
  expect(() => labOf(`a: {${node}}`, mode)).toThrow(message)
})
