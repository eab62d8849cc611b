adapter: tools.py
http_listen: 9568
http_public_url: https://example.com/tools
http_trusted_proxies: [127.0.0.1]
http_cors_origins: [https://app.example.com]
jwt_issuer: https://login.example.com
jwt_audience: [lab]
