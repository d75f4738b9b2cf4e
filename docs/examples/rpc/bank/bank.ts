/** A bank hands out accounts as remote objects. Both sides use what rpcgen made of bank.x. See docs/distributed/cluster-services.md#remote-objects. */
import { kernelHost } from 'putnext/kernel'
import { Objects } from 'putnext/objects'
import { RpcClient, RpcServer } from 'putnext/rpc'
import { AccountV1Client, BankV1Client } from './generated/bank-client.ts'
import { BANK, BANK_V1 } from './generated/bank-procedures.ts'
import { type AccountV1Service, accountV1Service, bankV1Service } from './generated/bank-server.ts'

class Account implements AccountV1Service {
  #balance = 0

  deposit(amount: number): number {
    this.#balance += amount
    return this.#balance
  }

  balance(): number {
    return this.#balance
  }
}

const host = kernelHost()
const address = '127.0.0.1' // where the other side reaches this one

// The server.
const accounts = await Objects.open(host, { address })
const open = () =>
  accounts.export(accountV1Service(new Account()), () => console.log('nobody needs it any more'))
const server = new RpcServer(host).add(bankV1Service({ open }))
const [place] = await server.listen({ port: 0, address })

// A client, which may run on any other node.
const objects = await Objects.open(host, { address })
const at = { address, port: place!.port, transport: 'tcp', program: BANK, version: BANK_V1 } as const
const client = await RpcClient.connect(host, at)
const bank = new BankV1Client(client)
{
  await using mine = await objects.get(await bank.open())
  await using yours = await objects.get(await bank.open())
  await new AccountV1Client(yours).deposit(100)
  await new AccountV1Client(mine).deposit(5)
  console.log(`${await new AccountV1Client(mine).deposit(2)} are mine`)
}

await client.close()
await objects.close()
await server.close()
await accounts.close()
await host.close()
