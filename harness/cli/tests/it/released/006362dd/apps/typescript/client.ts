import { request, serveClient, type Connection } from "./danso.js";

/** A method for each operation, which takes the key and the value. */
class Client {
  url: string;

  constructor({ address }: Connection) {
    this.url = `http://${address}/seats`;
  }

  hold(seat: string, user: number) {
    return request("POST", `${this.url}/${seat}/hold/${user}`);
  }

  cancel(seat: string, user: number) {
    return request("POST", `${this.url}/${seat}/cancel/${user}`);
  }

  look(seat: string) {
    return request("GET", `${this.url}/${seat}`);
  }
}

serveClient(Client);
