apiVersion: v2
name: snakepit
description: A Snakepit cluster that runs the Python tools of your image
version: 1.3.0
appVersion: 1.3.0
