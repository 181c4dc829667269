module register

go 1.22

require app v0.0.0

replace app => ../../../go
