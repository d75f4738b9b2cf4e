/** Puts the decisions of the parts together. Nodes with the same decisions share one encoded assignment. */

import { createHash } from 'node:crypto'
import { canonicalText } from '../config/tree.ts'
import type { CentreReply } from '../protocol/centre-types.ts'
import type { Assignment } from '../protocol/messages.ts'
import { jsonReply } from '../protocol/replies.ts'
import type { CentreParts } from './open-parts.ts'
import type { KnownNode } from './parts.ts'

const ID_DIGITS = 20

export interface EncodedAssignment {
  readonly assignment: Assignment
  readonly reply: CentreReply
}

export class Assignments {
  private readonly parts: CentreParts
  private readonly encoded = new WeakMap<object, WeakMap<object, EncodedAssignment>>()

  constructor(parts: CentreParts) {
    this.parts = parts
  }

  forNode(node: KnownNode): EncodedAssignment {
    const config = this.parts.config.valuesOf(node)
    const upgrade = this.parts.upgrade.packagesOf(node)
    let withConfig = this.encoded.get(config)
    if (withConfig === undefined) this.encoded.set(config, (withConfig = new WeakMap()))
    let found = withConfig.get(upgrade)
    if (found === undefined) {
      const { values, local, restart, isBlank } = config
      const fields = { values, local, restart, packages: upgrade.packages, onTrial: upgrade.onTrial }
      // A centre that has read its values from the store may have their keys in another order.
      const id = createHash('sha256').update(canonicalText(fields)).digest('hex').slice(0, ID_DIGITS)
      const assignment = { id, ...fields, ...(isBlank && { isBlank }) }
      withConfig.set(upgrade, (found = { assignment, reply: jsonReply(assignment) }))
    }
    return found
  }
}
