/** The players of the store's lab events. */
import { Player, type Plays } from '../../../lab/player/player.ts'
import { LabCommits } from './lab-commits.ts'
import { LabGroups } from './lab-groups.ts'
import { LeaseHolder } from './lab-holders.ts'
import { rotLog } from './rot.ts'

class LabStores extends Player {
  readonly plays: Plays = {
    hold: ({ targets: [from = '', to = ''], options }) => {
      const { world, lab, log } = this
      const context = {
        world,
        lab,
        from,
        address: this.addressOf(to),
        isMaster: options['as'] === 'master',
        log,
      }
      this.stage.traffic.addCompanion(new LeaseHolder(context))
    },
    rot: async ({ targets }) => rotLog(await this.stage.filesOfKilled(targets[0]!), this.stage.random),
  }
}

export const PLAYERS = [LabStores, LabCommits, LabGroups]
