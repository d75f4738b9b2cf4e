import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { MailReader, MailWriter, newMailMemory, type Posted } from './mail.ts'

const PEER = { address: 'fe80::1%é', port: 9 }

function mail() {
  const memory = newMailMemory()
  const port: Posted<string>[] = []
  const got: unknown[] = []
  const writer = new MailWriter<string>(memory, { postMessage: message => port.push(message) })
  const reader = new MailReader<string>(
    memory,
    message => got.push(message),
    (id, data, peer) => got.push([id, Buffer.from(data.buffer).toString(), peer]),
  )
  const read = (): unknown[] => {
    writer.post('end')
    for (const message of port.splice(0)) reader.receive(message)
    expect(got.pop()).toBe('end')
    return got.splice(0)
  }
  return { writer, port, read }
}

test('a batch of datagrams takes one wake-up, and each holds only its own bytes', () => {
  const { writer, port, read } = mail()
  writer.write(1, Buffer.from('one'), PEER)
  writer.write(2, Buffer.alloc(0), null)
  expect(port).toEqual([null])
  expect(read()).toEqual([
    [1, 'one', PEER],
    [2, '', null],
  ])
})

test('datagrams and messages stay in order', () => {
  const { writer, read } = mail()
  writer.write(1, Buffer.from('a'), null)
  writer.post('close')
  writer.post('bind')
  writer.write(1, Buffer.from('b'), null)
  expect(read()).toEqual([[1, 'a', null], 'close', 'bind', [1, 'b', null]])
})

test('each datagram has its own peer', () => {
  const { writer, read } = mail()
  const peers = [PEER, { ...PEER, port: 1 }, null, PEER, { address: '::1', port: 9 }, null, PEER]
  for (const peer of peers) writer.write(1, Buffer.from('a'), peer)
  expect(read()).toEqual(peers.map(peer => [1, 'a', peer]))
})

test('a datagram arrives even if its writer never finishes its turn', async () => {
  const memory = newMailMemory()
  const { promise, resolve } = Promise.withResolvers<number>()
  const reader = new MailReader(memory, () => {}, resolve)
  reader.receive(null)
  new MailWriter(memory, { postMessage: () => {} }).write(7, Buffer.from('a'), null)
  expect(await promise).toBe(7)
})

test('the same holds while the writer goes on writing', async () => {
  const memory = newMailMemory()
  const ids: number[] = []
  const reader = new MailReader(
    memory,
    () => {},
    id => ids.push(id),
  )
  reader.receive(null)
  const writer = new MailWriter(memory, { postMessage: () => {} })
  for (let id = 7; ids.length === 0; await nextTurn()) writer.write(id++, Buffer.alloc(0), null)
  expect(ids[0]).toBe(7)
})

test('a full ring refuses a datagram, and loses none as it wraps', () => {
  const { writer, read } = mail()
  for (const size of [65_527, 1, 1_400, 30_001, 64, 65_507]) {
    const sent: unknown[] = []
    for (let id = 0; id < 20_000; id++) {
      const text = String(id % 10).repeat(size)
      if (!writer.write(id, Buffer.from(text), PEER)) break
      sent.push([id, text, PEER])
    }
    expect(sent.length).toBeGreaterThan(1)
    expect(read()).toEqual(sent)
  }
})
