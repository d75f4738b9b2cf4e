/** Declares the service `election`: a member of elections by nomination. */

import * as v from 'valibot'
import { RULES } from '../../../distributed/lecture/election/rules.ts'
import { ELECTION_PORT, MEMBERS_MAX, NOMINATION_MS } from '../../../distributed/lecture/election/settings.ts'
import { declareService, onUdpAndTcp } from '../../../node/services/declaration.ts'
import { byName, from, ipAddress, portOption, wholeNumber } from '../../../node/services/options.ts'

const TIMEOUT_RULE = 'must be 100 to 60000 milliseconds'
const NAME_MAX = 63

const settings = v.pipe(
  v.strictObject({
    directory: v.pipe(
      v.optional(v.pipe(v.string(), v.nonEmpty('must be a directory'))),
      v.description('Directory in which the member records its votes, relative to this file (NAME.election)'),
    ),
    members: v.pipe(
      byName(v.pipe(v.string(), v.nonEmpty('a member has a name'), v.maxLength(NAME_MAX)), ipAddress),
      v.check(
        members => Object.keys(members).length <= MEMBERS_MAX && Object.keys(members).length > 0,
        `must be 1 to ${MEMBERS_MAX} members`,
      ),
      v.description('Names and addresses of up to 30 members. List them in the same order on every node'),
    ),
    name: v.pipe(
      v.optional(v.string()),
      v.description("This node's name in the list of members (the node's name)"),
    ),
    nominates: v.pipe(
      v.optional(v.union([v.string(), v.literal(false)], 'must be a member, or false')),
      v.description(
        'The member that this node nominates, or false to nominate none. By default, the node nominates itself',
      ),
    ),
    rule: v.pipe(
      v.optional(v.picklist(RULES), RULES[0]),
      v.description(
        'How the winner is chosen. largest (the default) prefers the last member in the list, smallest ' +
          'prefers the first, and turn prefers a different member in each election',
      ),
    ),
    patienceMs: v.pipe(
      v.optional(wholeNumber(100, 60_000, TIMEOUT_RULE), NOMINATION_MS),
      v.description(
        `Time to collect nominations, in milliseconds (${NOMINATION_MS}). Use at least eight times the ` +
          'delay of a message',
      ),
    ),
    port: portOption(ELECTION_PORT, `Port on UDP and TCP, the same on each node (${ELECTION_PORT})`),
    from,
  }),
  v.check(
    ({ members, nominates }) => typeof nominates !== 'string' || Object.hasOwn(members, nominates),
    'nominates a name that is not a member',
  ),
)

export type ElectionConfig = v.InferOutput<typeof settings>

const options = v.pipe(
  v.optional(v.union([v.literal(false), settings], 'must be {members: {NAME: ADDRESS}}, or false'), false),
  v.transform((value): ElectionConfig | null => (value === false ? null : value)),
  v.description(
    'Takes part in elections by nomination. Example: {members: {n1: ADDRESS, n2: ADDRESS}}. All nodes need the same ' +
      'members, rule, patienceMs and port',
  ),
)

export const election = declareService({
  grants: 'control',
  options,
  required: ['members', 'members: {n1: ADDRESS, n2: ADDRESS}'],
  inLab: { directory: 'own-folder', from: 'callers' },
  ports: onUdpAndTcp,
  rpcPort: ELECTION_PORT,
  underTrust: { rules: { election: ['node:*'] } },
  check({ members, name }, node) {
    const self = name ?? node.name
    return Object.hasOwn(members, self) ? null : { key: 'members', message: `${self} is not among them` }
  },
  async start(given, { host, disk, path, name: nodeName }) {
    const { ElectionServer } = await import('../../../distributed/lecture/election/server.ts')
    const { name = nodeName, nominates = name, directory = `${name}.election`, ...more } = given
    const nominee = nominates === false ? null : nominates
    const server = await ElectionServer.start(host, {
      ...more,
      name,
      nominee,
      directory: path(directory),
      disk,
    })
    return { server, close: () => server.close(), abandon: () => server.abandon() }
  },
})
