/** Schemas of the labels of a node, and of the groups in its certificate. */
import * as v from 'valibot'
import { byName } from '../../node/services/options.ts'

const LABELS_MAX = 32
const LABEL = /^[A-Za-z0-9][\w.-]{0,62}$/
const LABEL_FORM = 'must be 1 to 63 letters, digits and _ . -'

const label = v.pipe(v.string(LABEL_FORM), v.regex(LABEL, LABEL_FORM))

export const labelsSchema = v.pipe(
  byName(
    label,
    v.pipe(v.union([v.string(), v.number(), v.boolean()], LABEL_FORM), v.transform(String), label),
    'must be a map, as {role: web}',
  ),
  v.check(labels => Object.keys(labels).length <= LABELS_MAX, `at most ${LABELS_MAX} labels`),
  v.description('Labels by which groups of the centre select the node, as {role: web, site: berlin}'),
)

export const certificateGroup = v.pipe(
  v.string(),
  v.regex(/^\w[\w.@+-]{0,63}$/, 'a group has 1 to 64 letters, digits and _ . @ + -'),
)
