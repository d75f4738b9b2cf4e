import { expect, it } from 'vitest'
import { type ProgressReply, type Step, StepKind } from './election-types.ts'
import { ElectionTimeline } from './timeline.ts'

const NOTHING = { election: 1, round: 1, kind: StepKind.ENTERS, who: -1, by: -1, members: 0 }

/** A member that was asked: it answers what it did since, and its clock is ahead of the question's from then on. */
class Asked {
  private time = 0
  private readonly steps: Step[] = []
  private readonly member: number

  constructor(member: number) {
    this.member = member
  }

  does(cause?: Step): Step {
    this.time = Math.max(this.time, cause?.time ?? 0) + 1
    const step = { ...NOTHING, member: this.member, time: this.time }
    this.steps.push(step)
    return step
  }

  answer({ time, after }: { time: number; after: number }): ProgressReply {
    this.time = Math.max(this.time, time)
    const steps = this.steps.filter(step => step.time > after)
    return { names: ['a', 'b'], self: this.member, rule: '', election: 1, round: 1, winner: -1, steps }
  }
}

it('a cause that is heard of later still comes first, and every step comes once', () => {
  const [a, b] = [new Asked(0), new Asked(1)]
  const timeline = new ElectionTimeline()
  const told: Step[] = []
  const poll = (between = () => {}): void => {
    const question = timeline.beginQuery()
    const first = a.answer(question('a'))
    between()
    told.push(
      ...timeline.merge(
        new Map([
          ['a', first],
          ['b', b.answer(question('b'))],
        ]),
      ),
    )
  }
  let cause: Step | null = null
  let effect: Step | null = null
  // b answers after a has caused something there; a has answered already.
  poll(() => {
    cause = a.does()
    effect = b.does(cause)
  })
  expect(told).toEqual([])
  poll()
  expect(told).toEqual([cause, effect])
  expect(timeline.isWaiting).toBe(false)
  poll()
  expect(told).toHaveLength(2)
})
