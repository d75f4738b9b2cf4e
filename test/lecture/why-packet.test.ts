/** "Why" says what a packet waited for, and where it was lost. */
import { beforeAll, describe, expect, it } from 'vitest'
import { parseLab } from '../../src/entry/lab.ts'
import { storiesOf } from '../support/lab/lab-stories.ts'

const LAB = `
version: 1
name: waits
mode: sim
ethernet: true
nodes: { a, b, c, d, switch: { kind: switch } }
links: [a -- switch, b -- switch, c -- switch, d -- switch]
events:
  - at 0s: impair a--switch delay=5ms
  - at 1s: cut c--switch
  - at 2s: ping a b
  - at 2500ms: ping a c
  - at 3s: call d b every=1s
  - at 3900ms: cut d--switch from=d for=200ms
`

describe('the timeline of an Ethernet', () => {
  let lab: Awaited<ReturnType<typeof storiesOf>>
  beforeAll(async () => {
    lab = await storiesOf(parseLab('waits.yaml', LAB), 6)
  })

  it('ties an ARP request to each of its receivers, and the reply to the request', () => {
    const { id } = lab.find(/^a ARP: who has 10.78.1.2\?/)
    const receipts = lab.timeline.rows({ around: id }).events.filter(({ from }) => from?.id === id)
    expect(receipts.map(({ lane }) => lane).sort()).toEqual(['b', 'd'])
    expect(lab.why(/^a from b: ARP: .* is at/, 5)).toMatchInlineSnapshot(`
      [
        "a receives a packet from b: ARP: 10.78.1.2 is at X. It took N ms, during "impair a--switch delay=5ms". Cause: b receives a packet from a: ARP: who has 10.78.1.2?",
        "1 sent by: b to a: ARP: 10.78.1.2 is at X",
        "2 answers: b from a: ARP: who has 10.78.1.2?",
        "3 sent by: a ARP: who has 10.78.1.2?",
        "4 right after? a holds a packet back until ARP finds b",
        "5 the packet: a to b: ping 1",
        "1 after the fault? impair a--switch delay=5ms",
      ]
    `)
  })

  it('shows the claim to an address only at the receivers that know it', () => {
    const lines = lab
      .lines('packet')
      .filter(line => / from \S+ ARP: (is )?10.78.1.1 (is mine|free)/.test(line))
    expect(new Set(lines.map(line => line[0]))).toEqual(new Set(['b']))
  })

  it('says how long a packet waited for ARP, and that another did so in vain', () => {
    expect(lab.why(/^b from a: ping 1$/)).toMatchInlineSnapshot(`
      [
        "b receives a packet from a: ping 1. It waited N ms for the hardware address of b. It took N ms, during "impair a--switch delay=5ms". Before it: The lab plays "ping a b".",
        "1 sent by: a to b: ping 1",
        "2 waits, since: a holds a packet back until ARP finds b",
        "2 until: a has the hardware address of b, and sends the packets that waited",
        "3 right after? a from b: ARP: 10.78.1.2 is at X",
        "2 right after? ping a b",
        "1 after the fault? impair a--switch delay=5ms",
      ]
    `)
    expect(lab.why(/^a to c: ping/)).toMatchInlineSnapshot(`
      [
        "a sends a packet to c: ping 2. It waited N ms for the hardware address of c in vain, after "cut c--switch". Before it: The lab plays "ping a c".",
        "1 waits, since: a holds a packet back until ARP finds c",
        "1 until: a gives up: c does not answer ARP",
        "2 because of the fault: cut c--switch",
        "1 right after? ping a c",
      ]
    `)
  })

  it('leads from the reply to a ping to its request', () => {
    expect(lab.why(/^b to a: ping reply 3/)).toMatchInlineSnapshot(`
      [
        "b sends a packet to a: ping reply 3. Cause: b receives a packet from a: ping 3.",
        "1 answers: b from a: ping 3",
        "2 sent by: a to b: ping 3",
        "3 for the program? ping a b",
      ]
    `)
  })

  it('leads from a retransmission to the lost packet and its fault', () => {
    expect(lab.why(/^d to b again|^d sends .* again/, 2)).toMatchInlineSnapshot(`
      [
        "d sends a packet to b again: rpcbind: null call. It repeats a packet that did not reach b, after "cut d--switch from=d".",
        "1 repeats: d to b: rpcbind: null call",
        "2 because of the fault: cut d--switch from=d",
        "2 for the step: d calls RPCBPROC_NULL X at b",
      ]
    `)
  })
})
