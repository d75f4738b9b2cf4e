import { describe, expect, it } from 'vitest'
import { frameLine, packetLine } from './line.ts'

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
const word = (value: number): string => value.toString(16).padStart(4, '0')

function ipv4(protocol: string, rest: string, text = '', fragment = '0000'): Buffer {
  const payload = Buffer.concat([hex(rest), Buffer.from(text, 'latin1')])
  const header = `4500 ${word(20 + payload.length)} 0007 ${fragment} 40${protocol} 0000 0a000001 0a000002`
  return Buffer.concat([hex(header), payload])
}

const tcp = (flags: string, text = ''): Buffer =>
  ipv4('06', `9c40 0050 fffffff0 00000002 ${flags} 1000 00000000`, text)
const framed = (type: string, packet: Buffer): Buffer =>
  Buffer.concat([hex(`020000000002 020000000001 ${type}`), packet])
const ENDS = '10.0.0.1:40000 > 10.0.0.2:80'
const UDP6 = hex(`60000000 000a 1140 fd00${'0'.repeat(27)}1 fd00${'0'.repeat(27)}2 0007 0009 000a 0000 6869`)
const GET = tcp('5018', 'GET /a HTTP/1.1\r\n')
const DNS = ipv4('11', '9c40 0035 001e 0000 0001 0100 0001 0000 0000 0000 04 1b5b324a 00 0001 0001')
const ARP = hex('0001 0800 0604 0001 020000000001 0a000001 000000000000 0a000002')

describe('the line for a packet', () => {
  it.each([
    [tcp('5002'), `${ENDS} TCP [SYN] seq 4294967280 win 4096, length 0`],
    [GET, `${ENDS} TCP [PSH ACK] seq 4294967280 ack 2 win 4096, length 17 (HTTP: GET /a)`],
    [UDP6, '[fd00::1]:7 > [fd00::2]:9 UDP, length 2'],
    [DNS, '10.0.0.1:40000 > 10.0.0.2:53 UDP, length 22 (DNS: query A ·[2J)'],
    [ipv4('01', '0303 0000 00000000'), '10.0.0.1 > 10.0.0.2 ICMP port unreachable, length 8'],
    [ipv4('59', '0000'), '10.0.0.1 > 10.0.0.2 protocol 89, length 2'],
    [ipv4('11', '0000', '', '00b9'), '10.0.0.1 > 10.0.0.2 UDP, length 2 (last fragment of 7, offset 1480)'],
    [ipv4('06', '9c40'), '10.0.0.1 > 10.0.0.2 TCP, length 2 [malformed: incomplete TCP header]'],
    [tcp('f002'), `${ENDS} TCP [SYN] seq 4294967280 win 4096, length 0 [malformed: TCP header of 60 bytes]`],
    [ipv4('11', '9c40 0050 0063 0000'), `${ENDS} UDP, length 0 [malformed: UDP length 99]`],
    [UDP6.subarray(0, 48), '[fd00::1]:7 > [fd00::2]:9 UDP, length 0 [malformed: 2 bytes are missing]'],
    [hex(''), 'not a valid IP packet, length 0'],
  ])('describes packet %#', (bytes, line) => {
    expect(packetLine(bytes, bytes.length)).toBe(line)
  })

  it('gives the whole length of a packet that the capture has cut off', () => {
    expect(packetLine(GET.subarray(0, 40), GET.length)).toMatch(/length 17$/)
    expect(packetLine(GET.subarray(0, 30), GET.length)).toContain(
      '[cut off before the end of the TCP header]',
    )
  })

  it.each([
    ['padding', framed('0800', Buffer.concat([tcp('5002'), Buffer.alloc(6)])), /win 4096, length 0$/],
    ['a tag', framed('8100 0005 86dd', UDP6), /^vlan 5 \[fd00::1\]:7 /],
    ['ARP', framed('0806', ARP), /^ARP: who has 10.0.0.2\?, length 28$/],
    ['another type', framed('88cc', GET), /^02:00:00:00:00:01 > 02:00:00:00:00:02 Ethernet type 0x88cc/],
    ['too few bytes', hex('0200'), /malformed: incomplete Ethernet header/],
  ])('reads a frame with %s', (_, bytes, line) => {
    expect(frameLine(bytes, bytes.length)).toMatch(line)
  })

  it('is printable, whichever byte is changed and wherever the packet ends', () => {
    const lines = [GET, DNS, UDP6, ARP].flatMap(packet =>
      [...packet.keys()].flatMap(at => [
        packetLine(packet.subarray(0, at), packet.length),
        packetLine(packet.subarray(0, at), at),
        ...[0, 0x0a, 0x1b, 0x7f, 0x9b, 0xff].map(byte => packetLine(packet.with(at, byte), packet.length)),
      ]),
    )
    expect(lines.filter(line => !/^[ -~·…]+$/.test(line) || /undefined|NaN|length -/.test(line))).toEqual([])
  })
})
