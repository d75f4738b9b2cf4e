// A replicated state machine that sells 100 tickets, each only once. See docs/distributed/state-machine.md.
import { defineStateMachine } from 'putnext/state-machine'

const SEATS = 100

export default defineStateMachine({
  name: 'tickets',
  initial: () => ({ sold: 0 }),
  commands: {
    /** Returns the number of the first seat that was bought. */
    buy(state, count: number) {
      // The caller gets the error, and the state stays as it was.
      if (!Number.isInteger(count) || count < 1) throw new Error('buy 1 or more tickets')
      if (state.sold + count > SEATS) throw new Error(`only ${SEATS - state.sold} tickets are left`)
      state.sold += count
      return state.sold - count + 1
    },
  },
  queries: { sold: state => state.sold },
})
