import { ok } from 'node:assert/strict'
import { UdpEndpoint } from 'putnext/dgram'
import { RpcClient } from 'putnext/rpc'
import { startLab } from 'putnext/sim'
import { sendCommand } from '../../../dist/service/centre/client/command.js'
import { openCentreLink } from '../../../dist/service/centre/client/link.js'
import { CENTRE_PORT } from '../../../dist/service/centre/protocol/settings.js'

export const lab = 'lab.yaml'
export const opening = { filter: { kinds: ['service', 'log', 'fault', 'finding'] } }

const HUB = '10.77.1.2'
/** The parts of a node's report that the exercise leaves out. */
const REPORT = {
  ...{ name: 'web', life: 1, version: '0', address: null, labels: {}, own: { version: 1, name: 'web' } },
  ...{ packages: {}, pending: [], serving: true, health: { problems: [], calls: 0, errors: 0 } },
}
/** Questions within two seconds from which a node counts as flooding its centre. */
const ASKS_MAX = 15

/** A node with one setting: `services.echo.port`, which it binds. */
function managedNode(world, { runtime }) {
  let endpoint = null
  const node = {
    port: null,
    hasValues: false,
    sleep: ms => world.delay(ms),
    async apply(values) {
      const port = values.services?.echo?.port ?? null
      if (port === node.port) return
      const next = port === null ? null : UdpEndpoint.open(runtime, { bind: { port } })
      endpoint?.close()
      endpoint = next
      Object.assign(node, { port, hasValues: port !== null })
    },
  }
  return node
}

/** Starts Putnext's centre, and a node that served on port 7 before it was switched off. */
async function openSite({ follow }, centrePort = CENTRE_PORT) {
  const { world, lab } = await startLab({
    nodes: { hub: { services: { store: { directory: 'data' }, centre: true } }, web: {} },
    links: [{ endpoints: ['hub', 'web'], impair: { delay: '50ms' } }],
  })
  await world.run(100)
  const command = async (name, request) => {
    const client = await RpcClient.connect(lab.node('hub'), {
      address: HUB,
      port: CENTRE_PORT,
      transport: 'tcp',
    })
    return sendCommand(client, name, request, 'operator').finally(() => client.close())
  }
  const node = managedNode(world, lab.node('web'))
  await node.apply({ services: { echo: { port: 7 } } })

  const thrown = []
  const web = lab.node('web')
  const link = openCentreLink(web.features, web, [`${HUB}:${centrePort}`])
  const askedMs = []
  const ask = ({ seen = null, applied = null, refused = null }) => {
    askedMs.push(world.nowMs)
    if (askedMs.at(-ASKS_MAX) > world.nowMs - 2_000) {
      thrown.push(
        new Error('your node asks without a pause: report each id as seen, and sleep after an error'),
      )
      return new Promise(() => {})
    }
    return link.follow({ ...REPORT, seen, applied, refused }, new AbortController().signal)
  }
  const stopped = error =>
    thrown.push(error?.code ? new Error(`follow has ended, and must catch this: ${error.message}`) : error)
  const begin = () => void (async () => follow({ ask }, node))().catch(stopped)

  const set = port =>
    world.until(command('config.set', { target: 'web', values: [['services.echo.port', port]] }))
  /** Lets time pass. Then the node must have this port, and "putnext centre nodes" must show this trouble. */
  const expect = async (port, trouble, advice, afterMs = 4_000) => {
    await world.run(afterMs)
    if (thrown.length > 0) throw thrown[0]
    ok(node.port === port, `the node serves on port ${node.port}, and should on ${port}: ${advice}`)
    if (trouble === null) return
    const [web] = (await world.until(command('centre.nodes', {}))).nodes
    const shown = web === undefined ? 'unknown' : (web.troubles[0]?.trouble ?? 'healthy')
    ok(shown === trouble, `the centre shows the node as ${shown}, and not as ${trouble}: ${advice}`)
  }
  return { lab, begin, set, expect }
}

export const checks = {
  'a node that was off catches up, and gets each further change': async exercise => {
    const { begin, set, expect } = await openSite(exercise)
    await set(7_001)
    await set(7_002)
    begin()
    await expect(7_002, 'healthy', 'apply the assignment, and report its id as seen and applied')
    await expect(7_002, 'healthy', 'null means that nothing has changed, so ask again', 12_000)
    await set(7_003)
    await expect(7_003, 'healthy', 'ask again after each answer')
  },

  'a change that fails is reported, and the next one mends it': async exercise => {
    const { begin, set, expect } = await openSite(exercise)
    await set(7_001)
    begin()
    await expect(7_001, 'healthy', 'apply the assignment')
    // The centre cannot know that the node's rpcbind has this port.
    await set(111)
    await expect(7_001, 'refused', 'report the id as seen, and the reason as refused')
    await set(7_002)
    await expect(7_002, 'healthy', 'forget a refusal when the next assignment works')
  },

  'a node goes on without its centre, and finds it again': async exercise => {
    const { lab, begin, set, expect } = await openSite(exercise)
    await set(7_001)
    lab.setLink('hub--web', 'down')
    begin()
    await expect(7, null, 'change nothing while the centre is away', 20_000)
    lab.setLink('hub--web', 'up')
    await expect(7_001, 'healthy', 'after an error, sleep for a second or two and ask again', 20_000)
  },

  'a node does not flood a machine whose centre has stopped': async exercise => {
    const { begin, expect } = await openSite(exercise, CENTRE_PORT + 1)
    begin()
    await expect(7, null, 'change nothing while the centre is away')
  },

  'a centre that has lost its disk takes nothing away': async exercise => {
    const { begin, expect } = await openSite(exercise)
    begin()
    await expect(7, 'refused', 'refuse a blank assignment while the node has values, and say why')
  },
}
