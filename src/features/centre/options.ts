/** The key `centre` of node files, and the parts of it that lab files share. */
import * as v from 'valibot'
import { labelsSchema } from '../../distributed/serving/label-options.ts'
import { trustedKeys, wholeNumber } from '../../node/services/options.ts'

const CENTRES_MAX = 16
const ADDRESS_FORM = 'must be an address or a name, as 10.77.1.1, centre.example or [fd00::1]:7390'

const address = v.pipe(v.string(ADDRESS_FORM), v.regex(/^[\w.:%[\]-]{1,260}$/, ADDRESS_FORM))

export const centreList = v.pipe(
  v.array(address),
  v.minLength(1, 'needs a centre'),
  v.maxLength(CENTRES_MAX, `at most ${CENTRES_MAX} centres`),
)

export const centreAddresses = v.union([address, centreList], `${ADDRESS_FORM}, or a list of them`)

export const followerEntries = {
  trusted: v.optional(
    v.pipe(
      trustedKeys,
      v.description('Public keys that sign packages, or their files; modules.trusted by default'),
    ),
  ),
  catchUpMs: v.pipe(
    v.optional(wholeNumber(0, 3_600_000), 10_000),
    v.description('Longest time that the services wait for the centre when the node starts (10000)'),
  ),
  hangMs: v.pipe(
    v.optional(wholeNumber(1_000, 3_600_000), 15_000),
    v.description(
      'Time without a heartbeat after which the supervisor kills a node that runs from a package, in ms (15000)',
    ),
  ),
  takeBackMs: v.pipe(
    v.optional(wholeNumber(1_000, 3_600_000), 30_000),
    v.description(
      'Time in ms after which a change is rolled back if the node cannot reach the centre (30000)',
    ),
  ),
}

const settings = v.strictObject({
  address: v.pipe(
    centreAddresses,
    v.description('Address or name of the centre, or of several that share a store'),
    v.transform(given => [given].flat()),
  ),
  labels: v.optional(labelsSchema, {}),
  directory: v.pipe(
    v.optional(v.pipe(v.string(), v.nonEmpty('must be a directory'))),
    v.description("Folder for the node's images and packages; NAME.images beside this file"),
  ),
  ...followerEntries,
})

export type CentreConfig = v.InferOutput<typeof settings>

export const centreSchema = v.pipe(
  v.union([address, centreList, settings], 'must be an address, a list of them, or {address, labels}'),
  v.transform(
    (given): CentreConfig =>
      typeof given === 'string' || Array.isArray(given) ? v.parse(settings, { address: given }) : given,
  ),
  v.description('The centre from which the node gets its configuration and its upgrades'),
)
