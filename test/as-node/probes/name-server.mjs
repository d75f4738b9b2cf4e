// A DNS server with one record of each type, for every name but `unknown.test` and `silent.test`.
import { once } from 'node:events'

const u16 = number => [number >> 8, number & 255]
const u32 = number => [...u16(number >>> 16), ...u16(number & 0xffff)]
const text = string => [string.length, ...Buffer.from(string)]
const name = string => [...string.split('.').flatMap(text), 0]

/** The data of the records, by the number of their type (RFC 1035 §3.2.2 and later). */
const RECORDS = {
  1: [192, 0, 2, 1],
  2: name('ns.test'),
  5: name('alias.test'),
  6: [...name('ns.test'), ...name('admin.test'), ...[1, 2, 3, 4, 5].flatMap(u32)],
  12: name('pointer.test'),
  15: [...u16(10), ...name('mail.test')],
  16: text('words'),
  28: [0x20, 1, 0x0d, 0xb8, ...new Array(11).fill(0), 1],
  33: [...[1, 2, 80].flatMap(u16), ...name('service.test')],
  35: [...[1, 2].flatMap(u16), ...['s', 'SIP+D2U', ''].flatMap(text), ...name('sip.test')],
  52: [3, 1, 1, 0xab],
  257: [0, ...text('issue'), ...Buffer.from('ca.test')],
}
const ANY = 255
const HEADER_BYTES = 12
/** A pointer to the name in the question. */
const SAME_NAME = [0xc0, HEADER_BYTES]

function answerTo(query) {
  const end = query.indexOf(0, HEADER_BYTES) + 1
  const type = query.readUInt16BE(end)
  const isUnknown = query.includes('unknown')
  const records = (isUnknown ? [] : type === ANY ? [1, 16] : [type]).map(each => [
    ...[...SAME_NAME, ...u16(each), ...u16(1), ...u32(60)],
    ...[...u16(RECORDS[each].length), ...RECORDS[each]],
  ])
  const header = [query.readUInt16BE(0), isUnknown ? 0x8183 : 0x8180, 1, records.length, 0, 0].flatMap(u16)
  return Buffer.from([...header, ...query.subarray(HEADER_BYTES, end + 4), ...records.flat()])
}

/** @returns the socket, its address for `setServers`, and the source address of each query */
export async function startNameServer({ dgramOfDns, own }) {
  const socket = own(dgramOfDns.createSocket('udp4'))
  const sources = []
  socket.on('message', (query, { address, port }) => {
    sources.push(address)
    if (!query.includes('silent')) socket.send(answerTo(query), port, address)
  })
  await once(socket.bind(0, '127.0.0.1'), 'listening')
  return { socket, servers: [`127.0.0.1:${socket.address().port}`], sources }
}
