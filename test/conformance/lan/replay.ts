/** Plays a scene to a stack in virtual time. */
import { parseAddress } from '../../../src/stack/base/address/address.ts'
import { milliseconds } from '../../../src/stack/base/time.ts'
import { flat } from '../../../src/stack/checks/testing/messages.ts'
import { makeEtherModule } from '../../../src/stack/inet/ether/module.ts'
import { groupsOf } from '../../../src/stack/inet/ip/addresses/group-choice.ts'
import { addRoute } from '../../../src/stack/inet/ip/control.ts'
import { LINK_FRAMES } from '../../../src/stack/streams/link-info.ts'
import { freemsg } from '../../../src/stack/streams/mblk/alloc.ts'
import type { Stream } from '../../../src/stack/streams/stream.ts'
import type { GroupMember } from '../../../src/stack/transport/groups.ts'
import { IpFixture } from '../../support/inet/ip-fixture.ts'
import { askedFor, describeFrame, isV4 } from '../../support/inet/lan-frames.ts'
import { TestLink } from '../../support/inet/test-link.ts'
import type { Answers } from './recording.ts'
import { type Action, ELSEWHERE, type Scene, SETTLE_SECONDS } from './scenes.ts'

export class LanHost extends IpFixture {
  /** The frames that the host has sent, in words, with the time in µs. */
  readonly sent: { readonly at: number; readonly line: string }[] = []
  private readonly eth: TestLink
  private readonly udp: Stream
  private readonly answers = new Map<string | null, string | null>()
  private readonly pending: string[] = []
  private readonly members = new Map<string, GroupMember>()

  constructor(
    { addresses, gateway, slaac = false, isUnplugged }: Omit<Scene, 'name' | 'kinds' | 'steps'>,
    seed: number,
  ) {
    super({ addresses: [`${ELSEWHERE}/32`], seed })
    const { runtime } = this.test
    this.eth = new TestLink(runtime, { capabilities: LINK_FRAMES, up: !isUnplugged })
    this.eth.onPacket = mp => {
      const frame = Buffer.from(flat(mp))
      freemsg(mp)
      for (const line of describeFrame(frame)) this.sent.push({ at: runtime.clock.now(), line })
      const answer = this.answers.get(askedFor(frame))
      if (answer) this.pending.push(answer)
    }
    this.eth.stream.push(makeEtherModule(this.ip), { mac: '02:00:00:00:00:02', slaac })
    this.control.link(this.eth.stream, { name: 'eth0', addresses })
    if (gateway !== undefined)
      addRoute(this.ip, { prefix: isV4(gateway) ? '0.0.0.0/0' : '::/0', gateway, interface: 'eth0' })
    this.udp = this.upper(17)
    this.wait(SETTLE_SECONDS)
  }

  act(action: Action): void {
    if ('frame' in action) this.eth.bring(Buffer.from(action.frame, 'hex'))
    else if ('asked' in action) this.answers.set(action.asked, action.answer)
    else if ('cable' in action) this.eth.change({ up: action.cable })
    else if ('send' in action) this.send(this.udp, new Uint8Array(8 + action.bytes), { remote: action.send })
    else {
      const groups = groupsOf(this.ip)
      const group = parseAddress(action.group)!
      const sources = action.source === null ? null : [parseAddress(action.source)!.words]
      if (action.isMember)
        this.members.set(action.group, {
          link: groups.linkFor(group, '::%eth0'),
          group: group.words,
          sources,
        })
      groups[action.isMember ? 'join' : 'leave'](this.members.get(action.group)!)
    }
    this.answer()
  }

  /** Neighbours answer within a tenth of a second. */
  wait(seconds: number): void {
    for (let left = Math.round(seconds * 1_000); left > 0; left -= 100) {
      this.test.advance(milliseconds(Math.min(left, 100)))
      this.answer()
    }
  }

  private answer(): void {
    this.receive(this.udp)
    for (const frame of this.pending.splice(0)) this.act({ frame })
  }
}

export function replay(scene: Scene, seed: number): Answers {
  const host = new LanHost(scene, seed)
  const answers = scene.steps.map(({ name, seconds, actions }) => {
    host.sent.length = 0
    for (const action of actions) host.act(action)
    host.wait(seconds)
    return [name, host.sent.map(({ line }) => line)]
  })
  host.finish()
  return Object.fromEntries(answers)
}
