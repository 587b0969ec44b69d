"""Stands in for the upload interface of Maven Central, and unpacks each bundle into a repository.

usage: central_portal.py PORT DIRECTORY USER:PASSWORD
"""

import base64
import email
import http.server
import io
import json
import sys
import uuid
import zipfile
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

PORT, REPOSITORY, LOGIN = int(sys.argv[1]), Path(sys.argv[2]), base64.b64encode(sys.argv[3].encode()).decode()


class Portal(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urlsplit(self.path)
        query, call = dict(parse_qsl(url.query)), url.path.removeprefix("/api/v1/publisher/")
        if not self.headers.get("Authorization", "").endswith(f" {LOGIN}"):
            self.send_error(401)
        elif call == "upload" and query["publishingType"] == "AUTOMATIC":
            [bundle] = email.message_from_bytes(f"Content-Type: {self.headers['Content-Type']}\r\n\r\n".encode() + body).get_payload()
            zipfile.ZipFile(io.BytesIO(bundle.get_payload(decode=True))).extractall(REPOSITORY)
            self.reply(str(uuid.uuid4()))
        elif call == "status":
            self.reply(json.dumps({"deploymentId": query["id"], "deploymentState": "PUBLISHED", "purls": []}))
        elif call == "published":
            place = REPOSITORY.joinpath(*query["namespace"].split("."), query["name"], query["version"])
            self.reply(json.dumps({"published": place.exists()}))
        else:
            self.send_error(404)

    do_GET = do_POST

    def reply(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())


http.server.HTTPServer(("127.0.0.1", PORT), Portal).serve_forever()
