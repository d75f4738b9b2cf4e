/** A node refuses the settings that cannot act on it. */
import { expect, it, onTestFinished } from 'vitest'
import { checkNodeConfig, Node, parseNodeConfig } from '../entry/node.ts'
import { Wires } from './links/wires.ts'

const LINK = { name: 'eth0', driver: 'wire', wire: 'w', ethernet: true }
const configWith = (keys: object) => checkNodeConfig({ version: 1, name: 'n', control: false, ...keys })

it('refuses an impairment that only modifies a missing one, in a file and in an object', () => {
  const file = (values: string): string =>
    `version: 1\nname: n\nlinks:\n  - {name: w, driver: wire, wire: w, modules: [{impair: {${values}}}]}\n`
  expect(() => parseNodeConfig(file('burst: 9kb'), 'n.yaml')).toThrow(
    /^n.yaml:4:\d+: .*burst does nothing without rate/,
  )
  parseNodeConfig(file('rate: 1mbit, out: {burst: 9kb}'), 'n.yaml')
  const links = [{ ...LINK, modules: [{ impair: { in: { gap: 2 } } }] }]
  expect(() => configWith({ links })).toThrow('gap does nothing without reorder')
})

const RULE = 'icmpv6 type nd-router-advert drop'
const RULES = `table inet t { chain c { type filter hook input priority 0; ${RULE}; }; }`
const UNSEEN = {
  code: 'ERR_BAD_CONFIG',
  message: expect.stringContaining(`"${RULE}" does not act on the router discovery of eth0`),
  hint: expect.stringContaining('below "ether"'),
}

async function start(keys: object): Promise<Node> {
  const node = await Node.start(configWith(keys), { wires: new Wires() })
  onTestFinished(async () => void (await node.close()))
  return node
}

it.each([
  ['the node', { filter: RULES, links: [LINK] }],
  ['a link', { links: [{ ...LINK, modules: [{ filter: { rules: RULES } }, 'ether'] }] }],
])('does not start if the filter of %s would never see the traffic of a rule', async (_, keys) => {
  await expect(start(keys).then(({ name }) => name)).rejects.toMatchObject(UNSEEN)
})

it('refuses a later link whose traffic would bypass a rule, and takes another one', async () => {
  const node = await start({ filter: RULES })
  const add = async (link: object): Promise<void> => node.addLink(configWith({ links: [link] }).links[0]!)
  await expect(add(LINK)).rejects.toMatchObject(UNSEEN)
  expect([...node.links.keys()]).toEqual([])
  await add({ ...LINK, ethernet: false })
  expect([...node.links.keys()]).toEqual(['eth0'])
})
