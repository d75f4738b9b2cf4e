// @module-tag long
import { mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { connect, type Socket } from '../../../stack/socket/net/net.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { type FileService, startFileService } from './file-service.ts'
import { PIPELINED_MAX } from './request-queue.ts'
import { ServedDirectory } from './served-directory.ts'

const REQUEST = 'GET /file HTTP/1.1\r\nhost: a\r\n\r\n'
const SIZE = 2_000_000

let directory: string
let node: Node
let service: FileService
let reported: string[]

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-files-'))
  writeFileSync(join(directory, 'file'), Buffer.alloc(SIZE, 'x'))
  const arena = new Arena({ sizeBytes: 32 * 1024 * 1024, poison: true })
  node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }), { arena, shim: null })
  reported = []
  service = await startFileService(node.network, {
    directory,
    port: 80,
    connectionsMax: 2,
    reportLimit: (name, text) => reported.push(`${name}: ${text}`),
  })
})

afterEach(async () => {
  service.close()
  expect(await node.close()).toMatchObject({ arenaWhole: true })
  rmSync(directory, { recursive: true })
})

interface Client {
  readonly socket: Socket
  /** All that came, as Latin-1. */
  text: string
  closed: boolean
}

function ask(request: string, reads = true): Client {
  const socket = connect(node, { port: 80, host: '127.0.0.1', allowHalfOpen: true })
  const client: Client = { socket, text: '', closed: false }
  socket.on('error', () => {})
  socket.on('close', () => {
    client.closed = true
  })
  socket.on('end', () => socket.end())
  if (reads)
    socket.on('data', (chunk: Buffer) => {
      client.text += chunk.toString('latin1')
    })
  else socket.pause()
  socket.write(request)
  return client
}

/** How often the file is open in this process. */
const timesOpen = (): number =>
  readdirSync('/proc/self/fd').filter(fd => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === join(directory, 'file')
    } catch {
      return false
    }
  }).length

describe('service/files/file-service', () => {
  it('RFC 9112 §9.6: who has ended its own direction gets the whole answer, then the end', async () => {
    const client = ask(REQUEST)
    client.socket.end()
    await until(() => client.closed, 'the server ends')
    expect(client.text.length).toBeGreaterThan(SIZE)
    expect(client.text).toMatch(/^HTTP\/1\.1 200 OK/)
  })

  it('a peer that sends 5,000 requests and reads nothing costs one file, and none when it is gone', async () => {
    const client = ask(REQUEST.repeat(5_000), false)
    await until(() => timesOpen() > 0, 'the first is being answered')
    // Whatever else would be opened is opened before the answer to another peer is whole.
    const other = ask(REQUEST)
    await until(() => other.text.length > SIZE, 'another peer is served')
    expect(timesOpen()).toBeLessThanOrEqual(2)
    for (const { socket } of [client, other]) socket.destroy()
    await until(() => timesOpen() === 0, 'the file is closed')
  })

  it('more requests at once than are taken ahead are all answered, in order', async () => {
    const names = Array.from({ length: 10 * PIPELINED_MAX }, (_, i) => `none-${i}`)
    for (const name of names) writeFileSync(join(directory, name), `<${name}>`)
    const client = ask(names.map(name => `GET /${name} HTTP/1.1\r\nhost: a\r\n\r\n`).join(''))
    client.socket.end()
    await until(() => client.closed, 'the server ends')
    expect(client.text.match(/<none-\d+>/g)).toEqual(names.map(name => `<${name}>`))
  })

  it('counts a request that gets status 500 as failed, and one for a missing file as answered', async () => {
    const open = vi.spyOn(ServedDirectory.prototype, 'open').mockRejectedValueOnce(new Error('EIO'))
    const client = ask(REQUEST.replace('file', 'none').repeat(3))
    client.socket.end()
    await until(() => client.closed, 'the server ends')
    open.mockRestore()
    expect(client.text.match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['500', '404', '404'])
    expect(service.counters).toMatchObject({ 'files-answered': 2, 'files-failed': 1 })
  })

  it('what comes beyond the most connections gets 503, is counted, and told once', async () => {
    const [first, second] = [ask(REQUEST), ask(REQUEST)]
    await until(() => first.text !== '' && second.text !== '', 'two are served')
    for (const refused of [ask(REQUEST), ask(REQUEST)]) {
      await until(() => refused.closed, 'the server ends')
      expect(refused.text).toMatch(/^HTTP\/1\.1 503 Service Unavailable\r\n/)
    }
    expect(service.counters).toMatchObject({ 'files-accepted': 2, 'files-refused-full': 2 })
    expect(reported).toEqual([
      'files.full: 2 connections to port 80 are open (the limit); new ones are refused',
    ])
    first.socket.destroy()
    await until(() => first.closed, 'one leaves')
    let third = ask(REQUEST)
    await until(() => {
      if (third.closed) third = ask(REQUEST)
      return third.text.startsWith('HTTP/1.1 200')
    }, 'another takes its place')
  })
})
