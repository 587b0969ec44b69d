// The servers of bindings/node/tests.mjs, started by binding_tests.py and reached over TCP.
import { readFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { createInterface } from 'node:readline'

export class Servers {
  async start() {
    this.launcher = createConnection(Number(readFileSync('launcher.port')), '127.0.0.1')
    this.replies = createInterface({ input: this.launcher })[Symbol.asyncIterator]()
    this.sockets = await this.#ask('start', 3)
    this.uris = this.sockets.map((address) => `redis://${address}`).join()
    return this
  }

  async #ask(...words) {
    this.launcher.write(`${JSON.stringify(words)}\n`)
    return JSON.parse((await this.replies.next()).value)
  }

  send(command, servers = [0, 1, 2]) { return this.#ask('send', `${command}\r\n`, servers) }
  async signal(signal, servers = [0, 1, 2]) { await this.#ask('signal', signal, servers) }
  async stop() { this.launcher.end() }
}
