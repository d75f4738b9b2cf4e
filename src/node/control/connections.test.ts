/** A control port with more connections than it takes. */
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { ControlClient } from './client.ts'
import { CONNECTIONS_MAX, REFUSALS_MAX } from './connections.ts'
import { ControlPort } from './control.ts'

const FOLLOW = 'GET /events?follow=1 HTTP/1.1\r\nhost: n\r\n\r\n'

let directory: string
let path: string
let node: Node
let port: ControlPort
let sockets: Socket[]
let heard: number

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-control-'))
  path = join(directory, 'n1.sock')
  node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', arena: { size: '1MiB' } }), {
    shim: null,
  })
  port = await ControlPort.open(node, { path })
  sockets = []
  heard = 0
})

afterEach(async () => {
  for (const socket of sockets) socket.destroy()
  await port.close()
  await node.close()
  rmSync(directory, { recursive: true })
})

/** @param text - what each says; nothing if it is empty */
async function open(count: number, text: string): Promise<void> {
  const before = heard
  for (let i = 0; i < count; i++) {
    const socket = connect({ path, allowHalfOpen: true })
    sockets.push(socket.on('error', () => {}))
    socket.once('data', () => heard++)
    if (text !== '') socket.write(text)
    await new Promise(resolve => socket.once('connect', resolve))
  }
  if (text !== '') await until(() => heard === before + count, 'all are answered')
}

it('connections that ask for nothing make room, the oldest first', async () => {
  await open(2 * CONNECTIONS_MAX, '')
  expect((await new ControlClient(path).status()).name).toBe('n1')
  await until(
    () => sockets[0]!.readableEnded || sockets[0]!.destroyed || sockets[0]!.closed,
    'the first went',
  )
})

it('when all are at work the node is busy, not gone; the log says so once', async () => {
  await open(CONNECTIONS_MAX, FOLLOW)
  const client = new ControlClient(path)
  for (let i = 0; i < 2; i++) await expect(client.status()).rejects.toMatchObject({ code: 'ERR_BUSY' })
  // Beyond those that can be told, the port hangs up.
  await open(REFUSALS_MAX, '')
  await expect(client.status()).rejects.toMatchObject({ code: 'ERR_BUSY' })
  expect(node.events.since().filter(({ name }) => name === 'control.full')).toHaveLength(1)
  for (const socket of sockets) socket.destroy()
  await until(
    () =>
      client.counters().then(
        ({ control }) => control!['refused-full']! > 2,
        () => false,
      ),
    'there is room again',
  )
})

it('who has ended its own direction gets its answer; one that goes on is over then', async () => {
  const ask = async (target: string): Promise<string> => {
    const socket = connect({ path, allowHalfOpen: true })
    sockets.push(socket)
    let text = ''
    socket.on('data', data => {
      text += data
    })
    socket.end(`GET ${target} HTTP/1.1\r\nhost: n\r\n\r\n`)
    await new Promise(resolve => socket.on('end', resolve))
    return text
  }
  expect(await ask('/status')).toMatch(/^HTTP\/1\.1 200 OK[\s\S]*"name":"n1"/)
  expect(await ask('/events?follow=1')).toContain('node.started')
})
