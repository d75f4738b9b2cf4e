import { describe, expect, it } from 'vitest'
import { kernelNetwork } from '../../../../test/support/iperf/kernel-network.ts'
import type { DatagramFlow } from './bulk.ts'
import { DatagramConnection } from './datagram-connection.ts'
import { HELLO_BYTES, helloBytes, helloReply } from './datagram-header.ts'

/** A flow that keeps what is sent. */
function flowTo(sent: Uint8Array[]): DatagramFlow {
  const end = { address: '10.0.0.1', port: 5_201 }
  return {
    local: end,
    remote: end,
    onDatagram: null,
    onWritable: null,
    onError: null,
    send: (head, size) => sent.push(head.slice(0, size)) > 0,
    close: () => {},
  }
}

describe('service/iperf/datagram-connection', () => {
  it('a server answers each hello, a client no answer: two of them would talk for ever', () => {
    const [output, answered]: [Uint8Array[], Uint8Array[]] = [[], []]
    const [near, far] = [flowTo(output), flowTo(answered)]
    const client = new DatagramConnection(near, kernelNetwork.time, false)
    const server = new DatagramConnection(far, kernelNetwork.time, false)
    let connected = 0
    client.onConnect = () => connected++
    client.sendHello()
    far.onDatagram!(output[0]!, HELLO_BYTES)
    far.onDatagram!(output[0]!, HELLO_BYTES)
    expect(answered).toEqual([helloReply(helloBytes(), HELLO_BYTES), helloReply(helloBytes(), HELLO_BYTES)])
    for (const answer of answered) near.onDatagram!(answer, HELLO_BYTES)
    expect([connected, output.length]).toEqual([1, 1])
    client.close()
    server.close()
  })
})
