// @module-tag heavy
/** "Why" leads from the steps of services to the faults behind them, in the labs of the course. */
import { expect, it } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { readLab } from '../../src/entry/lab.ts'
import { World } from '../../src/entry/sim.ts'
import { memberConfig, place, routerConfig } from '../store/site.ts'
import { storiesOf } from '../support/lab/lab-stories.ts'
import { marksOf } from '../support/lab/marked-lab.ts'

const run = (path: string, seconds: number) => storiesOf(readLab(`docs/${path}.yaml`), seconds)

it('leads from a lease that expires to the pause of its holder', async () => {
  const lab = await run('examples/labs/lease', 13)
  expect(lab.why(/on printer expire/)).toMatchInlineSnapshot(`
    [
      "keeper lets lease X on printer expire: no renewal came for N ms. The reason: keeper had no message from anna for N s, after "pause anna".",
      "1 because: keeper grants lease X for N ms",
      "1 silence since the last packet to: keeper from anna: store: txn call",
      "1 because of the fault: pause anna",
    ]
  `)
  const rolesAt = (id: number): string[] => {
    const { nodes } = lab.timeline.moment(id)
    return ['anna', 'ben'].map(name => nodes[name]!.roles['printer'] ?? 'none')
  }
  expect(rolesAt(lab.find(/pause anna/).id)).toEqual(['holder, number 16', 'none'])
  const around = lab.find(/fencing number 28/).id
  const prints = lab.timeline.rows({ around, kinds: ['service'] }).events.find(({ id }) => id > around)!
  expect(rolesAt(prints.id)).toEqual(['holder, number 16', 'holder, number 28'])
})

it('names the packet behind each step of an election by nomination', async () => {
  const lab = await run('examples/labs/election', 3)
  expect(
    lab
      .why(/^n2 learns/)
      .filter(line => line.includes('packet'))
      .slice(0, 5),
  ).toMatchInlineSnapshot(`
    [
      "2 in a packet to: n2 from n3: election: the result",
      "4 in a packet to: n3 from n1: election: agreement in round 1",
      "5 in a packet to: n1 from n3: election: announcement in round 1",
      "8 in a packet to: n3 from n1: election: acknowledgment in round 1",
      "9 in a packet to: n1 from n3: election: nomination in round 1",
    ]
  `)
})

it('leads from a piece of work that moves to the death of its owner, and knows one election for each master', async () => {
  const lab = await run('examples/labs/master', 10)
  expect(lab.why(/^n3 starts the piece work\/2/)).toMatchInlineSnapshot(`
    [
      "n3 starts the piece work/2. The likely reason: keeper had no message from n1 for N s, after "kill n1".",
      "1 because: n2 gives the piece work/2 to n3: its owner is gone",
      "2 because: n2 finds that the master n1 no longer renews its lease, and proposes view 4: n2 (master), n3",
      "3 earlier, with the same key? keeper lets lease X on member/shop/here/n1 expire: no renewal came for N ms",
      "4 because: keeper grants lease X for N ms",
      "4 silence since the last packet to: keeper from n1: store: renew call",
      "4 because of the fault: kill n1",
    ]
  `)
  expect(lab.lines('election')).toMatchInlineSnapshot(`
    [
      "n1 proposes view 1: n1 (master)",
      "n1 is the master in view 1",
      "n2 finds that the master n1 no longer renews its lease, and proposes view 4: n2 (master), n3",
      "n2 is the master in view 4",
    ]
  `)
})

it('leads from a commit that is half done to the partition', async () => {
  const lab = await run('examples/labs/three-phase', 14)
  expect(lab.why(/^n3 aborts/)[0]).toMatchInlineSnapshot(
    `"n3 aborts (X). The reason: n3 had no message from n1 for N s, after "partition n1,n2 n3"."`,
  )
  expect(lab.why(/half done/)[0]).toContain('"partition n1,n2 n3"')
})

it('follows a task of MapReduce to its worker and back, and one that is given up to its fault', async () => {
  const lab = await run('course/mapreduce/lab', 12)
  expect(lab.why(/accepts the output of map \d+ from n3/)).toMatchInlineSnapshot(`
    [
      "n1 accepts the output of map 2 from n3. Cause: n3 ends map 2.",
      "1 because: n3 ends map 2",
      "2 in a packet to: n1 from n3: TCP, 104 bytes",
      "2 because: n3 starts map 2",
      "3 because: n1 places map 2 on n3",
      "4 in a packet to: n3 from n1: MapReduce: run call",
    ]
  `)
  expect(lab.why(/gives map \d+ up/)[0]).toMatchInlineSnapshot(
    `"n1 gives map 6 up: n2 does not answer. The reason: n1 had no message from n2 for N s, after "kill n2"."`,
  )
  expect(lab.lines('job')).toContain('n1 ends the job words: it is done')
})

it("leads from a balancer's verdict to the death of the backend", async () => {
  const lab = await run('course/farms/lab', 14)
  expect(lab.why(/backend s2 does not answer/)[0]).toMatchInlineSnapshot(
    `"front finds that the backend s2 does not answer; 1 of 3 serve. The reason: front had no message from s2 for N s, after "kill s2"."`,
  )
  expect(lab.find(/backend s2 answers again/).kind).toBe('service')
})

it("leads from a node's assignment to its centre, and from the centre to its lease", async () => {
  const lab = await run('course/management/lab', 4)
  expect(lab.why(/^web1 gets the assignment/, 2)).toMatchInlineSnapshot(`
    [
      "web1 gets the assignment X from its centre. Cause: hub sends web1 the assignment X.",
      "1 because: hub sends web1 the assignment X",
      "2 in a packet to: web1 from hub: centre: follow reply",
    ]
  `)
  expect(lab.why(/is the active centre/, 1)).toMatchInlineSnapshot(`
    [
      "hub is the active centre. Cause: hub holds lease X on centre, with the fencing number 3.",
      "1 because: hub holds lease X on centre, with the fencing number 3",
    ]
  `)
})

it('has the steps of trust: certificates, handshakes, refusals and signatures', async () => {
  const certificates = await run('course/certificates/lab', 20)
  expect(certificates.why(/issues the certificate .* node:ben/)[1]).toMatch(/authority from ben: TLS/)
  expect(certificates.why(/bank has a TLSv1.3 connection from ben/)[1]).toMatch(/bank from ben: TLS/)
  expect(certificates.find(/refuses a call: the certificate of "ben" expired/).kind).toBe('trust')
  const modules = await run('course/signed-modules/lab', 7)
  expect(modules.why(/changed after signing/)[1]).toMatch(/reload bank file=altered/)
  expect(modules.why(/accepts the signature .* version 1.1.0/)[1]).toMatch(/reload bank file=update/)
})

it('leads from a refused handshake to its alert, and from a member to its quorum device', async () => {
  const attack = await run('examples/labs/attacks/3-man-in-the-middle', 2)
  expect(attack.why(/^mallory breaks off the handshake/)[1]).toMatch(/mallory from bob.*TLS: alert/)
  const device = await run('examples/labs/dying-device', 2)
  expect(device.why(/has the consent of the quorum device/)[1]).toMatch(/^1 because: device notes/)
})

it('leads from the master of a reservation to the expiry of the former one', async () => {
  const lab = await run('examples/labs/reservation', 30)
  expect(lab.why(/^n2 is the master/, 2).join('\n')).toMatch(
    /n2 holds lease .*\n2 because: device lets lease X on reservation expire/,
  )
})

it("leads from a member's new log to the snapshot that its leader sent", async () => {
  const world = new World({ seed: 1 })
  const config = (member: number) => memberConfig(member, { snapshotBytes: 65_536, segmentBytes: 65_536 })
  for (const member of [1, 2, 3]) await world.start(config(member))
  const router = await world.start(routerConfig(3))
  await world.until(foundGroup(router, [place(1), place(2), place(3)]))
  const store = await world.until(connectStore(router, place(1)))
  await world.kill('n3')
  await world.run(15_000)
  for (let count = 0; count < 100; count++) await world.until(store.put('k', 'x'.repeat(20_000)))
  const [leader, late] = [marksOf(world.node('n1')), marksOf(await world.start(config(3)))]
  await world.run(3_000)
  const sent = leader.find(({ text }) => text.includes('its snapshot'))!
  expect(late.find(({ text }) => text.startsWith('replaces its log'))?.because).toEqual([sent.name])
  await world.until(store.close())
  await world.end()
})
