/** Hosts find the remaining holder of an address after a partition, in virtual time. */
import { expect, it, onTestFinished } from 'vitest'
import { startLab } from '../../src/entry/sim.ts'
import { defineProtocol, type ProtocolPort } from '../../src/entry/transport.ts'

const CASES = ['10.5.0.100', 'fd05::100'].flatMap(address =>
  ['yields afterwards', 'yields meanwhile', 'dies meanwhile'].map(fate => [address, fate] as const),
)

it.each(CASES)('%s answers soon after a partition in which a second holder %s', async (address, fate) => {
  // A holder that forwards would pass the packets on.
  const node = (host: number) => ({ forward: false, addresses: [`10.5.0.${host}/24`, `fd05::${host}/64`] })
  const { world, lab } = await startLab({
    ethernet: true,
    nodes: { first: node(1), second: node(2), host: node(3), hub: { kind: 'switch' } },
    links: ['first -- hub', 'second -- hub', 'host -- hub'],
  })
  onTestFinished(async () => void (await world.end()))
  function hold(name: string): ProtocolPort {
    let port!: ProtocolPort
    const start = (given: ProtocolPort) => {
      port = given
      return { input() {} }
    }
    defineProtocol({ name: 'holder', over: { udp: 700 }, start }).install(lab.node(name).runtime)
    port.holdAddress(address)
    return port
  }
  const ping = async (): Promise<string> =>
    (await world.until(lab.node('host').network.ping({ address, sequence: 1, bytes: 8, timeoutMs: 100 })))
      .kind

  hold('first')
  await world.run(10_000)
  await lab.happen('partition first')
  const second = hold('second')
  await world.run(10_000)
  expect(await ping()).toBe('reply')
  if (fate === 'yields meanwhile') second.releaseAddress(address)
  if (fate === 'dies meanwhile') await lab.happen('kill second')
  await lab.happen('heal')
  if (fate === 'yields afterwards') {
    await world.run(500)
    second.releaseAddress(address)
  }
  await world.run(3_000)
  expect(await ping()).toBe('reply')
})
