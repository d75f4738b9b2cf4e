import { ok } from 'node:assert/strict'
import { startLab } from 'putnext/sim'
import { connectStore } from 'putnext/store'

export const lab = 'lab.yaml'
export const opening = { filter: { kinds: ['service', 'log', 'fault', 'finding'] } }

const show = settings =>
  [...settings]
    .map(([key, value]) => `${key}=${value}`)
    .sort()
    .join(' ') || 'nothing'

/** Starts a centre that has forgotten its first changes, and a node that was off during them. */
async function openSite({ follow }) {
  const { world, lab } = await startLab({
    nodes: { hub: { services: { store: { directory: 'data' } } }, web: {} },
    links: [{ endpoints: ['hub', 'web'], impair: { delay: '50ms' } }],
  })
  const connect = name => world.until(connectStore(lab.node(name), { address: '10.77.1.2' }))
  const [operator, centre] = [await connect('hub'), await connect('web')]
  const set = (key, value) => world.until(operator.put(`config/${key}`, value))
  await set('ttl', '64')
  await world.until(operator.api.compact(await set('ttl', '32')))
  const settings = new Map([
    ['config/ttl', '64'],
    ['config/telnet', 'on'],
  ])
  const thrown = []
  const begin = () => void Promise.resolve(follow(centre, settings)).catch(error => thrown.push(error))
  const expectSettings = async (wanted, advice) => {
    await world.run(2_000)
    if (thrown.length > 0) throw thrown[0]
    ok(show(settings) === wanted, `the node has ${show(settings)}, and should have ${wanted}: ${advice}`)
  }
  return { world, lab, operator, set, begin, expectSettings }
}

export const checks = {
  'a node that was off catches up': async exercise => {
    const { begin, expectSettings } = await openSite(exercise)
    begin()
    await expectSettings('config/ttl=32', 'begin with a snapshot, and keep nothing that it lacks')
  },

  'a running node gets each change': async exercise => {
    const { world, operator, set, begin, expectSettings } = await openSite(exercise)
    begin()
    await world.run(1_000)
    await set('echo', 'on')
    await world.until(operator.remove('config/ttl'))
    await expectSettings('config/echo=on', 'follow the changes, also those that remove a key')
  },

  'no change is lost while the node starts': async exercise => {
    const { world, set, begin, expectSettings } = await openSite(exercise)
    begin()
    // The snapshot was taken after 50 ms, and is on its way back.
    await world.run(75)
    await set('ttl', '16')
    await expectSettings('config/ttl=16', 'a change came right after the snapshot, so go on from its number')
  },

  'a node keeps its settings while the centre is away': async exercise => {
    const { lab, begin, expectSettings } = await openSite(exercise)
    lab.setLink('hub--web', 'down')
    begin()
    await expectSettings('config/telnet=on config/ttl=64', 'remove nothing before the centre has answered')
  },
}
